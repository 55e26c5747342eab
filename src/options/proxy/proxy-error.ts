/** A mistake in a command or a setting. Its message is for the user. */
export class ProxyError extends Error {}

/** The other end of a socket broke the protocol. That socket is closed, and the message is logged. */
export class ProtocolError extends Error {}
