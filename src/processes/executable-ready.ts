/** The options `ready` and `healthCheck` of `executable`. They stand alone, so that the public types need none of Node's. */

/**
 * When a program is ready: once a TCP `port` on the loopback address accepts connections, once its standard output or
 * standard error matches `output`, or once a function returns true. The function is called again 50 ms after it has
 * returned false or thrown. Its `signal` aborts when the start is over.
 */
export type ExecutableReady =
  | { readonly port: number }
  | { readonly output: RegExp }
  | ((context: { readonly signal: AbortSignal }) => boolean | Promise<boolean>);

/** Finds a program that runs but no longer works. Checks run one at a time, from its readiness until its stop. */
export interface ExecutableHealthCheck<Attached = unknown> {
  /** Fails by returning false, by throwing, or by taking longer than `intervalMs`. After that time, `signal` aborts. */
  readonly check: (context: { readonly signal: AbortSignal } & WithAttached<Attached>) => boolean | Promise<boolean>;
  /** The time from one check to the next, and the limit for each, in milliseconds. @default 10_000 */
  readonly intervalMs?: number;
  /** After this many failures in a row, the program is stopped and restarted as after a crash. @default 3 */
  readonly failuresMax?: number;
}

/** `attached` is what `attach` has returned for this run of the program. */
type WithAttached<Attached> = unknown extends Attached
  ? { readonly attached?: Attached }
  : { readonly attached: Attached };
