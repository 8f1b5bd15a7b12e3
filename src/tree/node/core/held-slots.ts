/** The workers of a node whose handlers hold all slots while they wait for tasks that need one. `doctor` reads them. */

export interface HeldSlots {
  readonly slots: number;
  /** The task types of the running handlers. */
  readonly holders: readonly string[];
  /** The types of the awaited tasks that get no slot. */
  readonly awaited: readonly string[];
}

export function describeHeldSlots(path: string, { slots, holders, awaited }: HeldSlots): string {
  return `${path} waits for tasks of type ${awaited.join(", ")}, which get no slot while handlers of ${holders.join(", ")} hold all ${slots}`;
}

export function remedyForHeldSlots({ holders, awaited }: HeldSlots): string {
  const isRecursive = awaited.every((type) => holders.includes(type));
  const change = isRecursive ? "another type with slots of its own" : "slots of their own";
  return `handlers that await those tasks cannot end; give the awaited tasks ${change}, with handler(run, { slots })`;
}
