/** The configuration or the request is wrong: exit status 2. */
export class RehearsalError extends Error {}
