/** Finds the machines below a node before it runs, so that the report also has those that never start. */
import type { AnyStateMachine } from "xstate";
import type { NodeCore } from "../../tree/node/core/core.js";
import { hasMachine, machinesOfStarters } from "../../machine-nodes/children.js";

export interface DeclaredMachines {
  /** Each machine with the label of its first place. */
  readonly labels: ReadonlyMap<AnyStateMachine, string>;
  /** Whether a template has a starter of its own, which may create nodes with further machines. */
  readonly mayHaveOthers: boolean;
}

export function declaredMachinesOf({ path, options }: NodeCore): DeclaredMachines {
  const labels = new Map<AnyStateMachine, string>();
  // A template may contain itself.
  const seen = new Set<unknown>();
  let mayHaveOthers = false;
  const visitTemplate = (above: string, template: unknown): void => {
    mayHaveOthers ||= Boolean(template) && !hasMachine(template);
    visit(`${above}.*`, template);
  };
  const visit = (label: string, spec: unknown): void => {
    if (!hasMachine(spec) || seen.has(spec)) return;
    seen.add(spec);
    if (!labels.has(spec.machine)) labels.set(spec.machine, label);
    for (const child of spec.children ?? []) visit(`${label}.${child.id}`, child);
    visitTemplate(label, spec.supervision?.template);
  };
  const { template } = options.supervision;
  for (const { id, owned } of options.children) visit(`${path}.${id}`, owned && machinesOfStarters.get(owned.starter));
  visitTemplate(path, template && (machinesOfStarters.get(template.start) ?? template));
  return { labels, mayHaveOthers };
}
