/** Remembers why a node stops. Both facts are still needed after its transport has closed. The keys are cores. */
const causes = new WeakMap<object, string>();

/** The nodes that a parent has told to stop without supervising them. No supervisor waits for their processes. */
export const dismissedNodes = new WeakSet<object>();

/** For an owner that stops its node after a failure, such as a full disk. Rejected calls name that cause. */
export function setStopCause(core: object, cause: string): void {
  causes.set(core, cause);
}

export function stopCauseOf(core: object | undefined): string | undefined {
  return core && causes.get(core);
}
