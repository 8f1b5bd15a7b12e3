/** Says why a machine has ignored an event. The dashboard's page imports this file, so it imports nothing. */

export interface IgnoredEvent {
  /** The state in which the machine was, and still is. */
  readonly state: string;
  readonly refusedBy?: readonly string[] | undefined;
  /** True if the process that keeps the event cannot say whether a guard refused it. */
  readonly isRefusalUnknown?: boolean | undefined;
}

export function whyIgnored({ state, refusedBy = [], isRefusalUnknown = false }: IgnoredEvent): string {
  const where = state === "" ? "" : ` in state ${state}`;
  if (isRefusalUnknown) return `no transition was taken${where}`;
  if (refusedBy.length === 0) return `no transition${where}`;
  return `refused by the ${refusedBy.length === 1 ? "guard" : "guards"} ${refusedBy.join(", ")}${where}`;
}
