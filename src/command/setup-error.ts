/** What keeps `init` or `join` from going on, and the user can put right: shown without a stack. */
export class SetupError extends Error {}
