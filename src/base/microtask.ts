const resolved = Promise.resolve();

/** Runs the callback in a microtask. Use it instead of `queueMicrotask`, which a test runner's fake timers replace. */
export function inMicrotask(callback: () => void): void {
  void resolved.then(callback);
}
