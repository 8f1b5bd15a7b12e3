/** The command line is wrong. The run prints the message with its usage, and no stack. */
export class UsageError extends Error {}
