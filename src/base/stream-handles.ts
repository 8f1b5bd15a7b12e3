/** What the standard streams offer only through their private `_handle`. */

export type StandardStream = typeof process.stdout | typeof process.stderr;

interface Handle {
  /** The bytes of the write in flight that the system has not taken yet. */
  readonly writeQueueSize?: number;
  setBlocking?(isBlocking: boolean): void;
}

/** How long a reader that takes nothing keeps this process from exiting, in milliseconds. */
export const STALLED_MS = 5_000;

/** Returns undefined for a file, and for the output of a thread. */
export function handleOf(stream: StandardStream): Handle | undefined {
  return (Reflect.get(stream, "_handle") as Handle | null | undefined) ?? undefined;
}

/** Returns false for a stream without this mode: a file, the output of a thread, or any on Windows. */
export function setBlocking(stream: StandardStream, isBlocking: boolean): boolean {
  const handle = handleOf(stream);
  if (process.platform === "win32" || handle?.setBlocking === undefined) return false;
  handle.setBlocking(isBlocking);
  return true;
}

/** After a failed write, as to a closed pipe, the stream emits `error`. Without a listener, that ends the process. */
export function ignoreErrors(stream: StandardStream): void {
  if (!stream.listeners("error").includes(ignore)) stream.on("error", ignore);
}

function ignore(): void {}
