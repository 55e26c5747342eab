/** A mistake of the user's, or something that cannot be asked: told in a sentence. */
export class WhyError extends Error {}
