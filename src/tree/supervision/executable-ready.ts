/** The option `ready` of `executable`. It stands alone, so that the public types need none of Node's. */

/**
 * When a program is ready: once a TCP `port` on the loopback address accepts connections, once its standard output or
 * standard error matches `output`, or once a function returns true. The function is called again 50 ms after it has
 * returned false or thrown. Its `signal` aborts when the start is over.
 */
export type ExecutableReady =
  | { readonly port: number }
  | { readonly output: RegExp }
  | ((context: { readonly signal: AbortSignal }) => boolean | Promise<boolean>);
