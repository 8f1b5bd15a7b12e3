/** Remembers why a node's owner has stopped it after a failure, such as a full disk. Rejected calls name that cause. */
const causes = new WeakMap<object, string>();

export function setStopCause(core: object, cause: string): void {
  causes.set(core, cause);
}

export function stopCauseOf(core: object | undefined): string | undefined {
  return core && causes.get(core);
}
