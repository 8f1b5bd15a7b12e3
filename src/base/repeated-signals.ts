/**
 * A signal that repeats within a second is the same signal. A terminal or an init system signals a whole process group,
 * and npm or tsx passes its copy on, so one request to stop often arrives twice.
 */
const REPEAT_WINDOW_MS = 1_000;

/** Calls back when a further signal no longer counts as a repeat of the one just received. Keeps no process alive. */
export function afterRepeats(callback: () => void): void {
  // After a blocked event loop, timers run before the signals that arrived meanwhile are delivered.
  setTimeout(() => setImmediate(callback), REPEAT_WINDOW_MS).unref();
}

const ignored = new Set<NodeJS.Signals>();

/** Keeps a repeat of the signal from ending the process. Call it before the signal's last listener is removed. */
export function ignoreRepeats(signal: NodeJS.Signals): void {
  if (ignored.has(signal)) return;
  ignored.add(signal);
  process.on(signal, ignore);
  afterRepeats(() => {
    ignored.delete(signal);
    process.off(signal, ignore);
  });
}

function ignore(): void {}

/** Like `process.once`, but a repeat of the signal does not end the process. Returns a function that stops listening. */
export function onceSignal(signal: NodeJS.Signals, listener: () => void): () => void {
  const off = (): void => void process.off(signal, receive);
  const receive = (): void => {
    ignoreRepeats(signal);
    off();
    listener();
  };
  process.on(signal, receive);
  return off;
}
