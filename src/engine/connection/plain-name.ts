/**
 * Makes a name from a peer safe to log, display and send again. Every character that is not printable ASCII, and could be a terminal escape
 * or start another log line, becomes a question mark, so the name gets no longer.
 */
export const plainName = (name: string): string => name.replace(/[^ -~]/g, '?');
