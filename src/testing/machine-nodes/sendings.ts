/** Reads what the machines under test have sent in a step, and finds the receivers. */
import type { AnyActor, AnyStateMachine } from "xstate";
import { propertyOf } from "../../base/mishaps.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { hasMachine, machinesOfStarters } from "../../machine-nodes/children.js";
import { isUnknownEvent, logUnknownEvent } from "../../machine-nodes/events/unknown-events.js";
import { machineHostOf } from "../../machine-nodes/host.js";
import type { MachineTemplate } from "../../node-api/machine-options.js";
import { lastToken, parentPath, pathBelow, rootOf } from "../../tree/protocol/path.js";
import { REPLY } from "../../tree/protocol/reply.js";
import { judgeUnknownEvent } from "../../statechart/misspelt-events.js";
import type { RunMachines } from "./runs/run-machines.js";
import { nameOf } from "./tested-machine.js";

/** One event on its way. Each end is a node's full path, or an actor's `kind/id`. */
export interface Sending {
  readonly from: string;
  readonly type: string;
  readonly to: string;
}

interface InnerSending extends Sending {
  readonly receiver: AnyStateMachine;
  /** Its sender is its receiver. */
  readonly isRaised: boolean;
}

/** What `sendToNode` has sent in the last step, and `sendToActor` to these actors. */
export function sendingsOf(machines: RunMachines, actors: ReadonlySet<string>): readonly Sending[] {
  return machines.active.flatMap(({ path: from, node, machine: { record } }) =>
    record.sent.flatMap(({ to, event }) => {
      const type = propertyOf(event, "type");
      if (typeof type !== "string" || type === REPLY) return [];
      if (actors.has(to)) return { from, type, to };
      return record.targets.includes(to) ? { from, type, to: fullPathOf(node.path, to) } : [];
    }),
  );
}

/** `target` is as `sendToNode` takes it. */
export function fullPathOf(sender: string, target: string): string {
  return rootOf(target) === rootOf(sender) ? target : `${sender}.${target}`;
}

/**
 * The first node on the way to the target that has no machine under test, because nothing is known of what lies below it.
 * Undefined if there is none, or if the target is outside the subtree.
 */
export function firstUntestedTowards(machines: RunMachines, target: string): string | undefined {
  const below = pathBelow(machines.own.path, target);
  let { path } = machines.own;
  for (const id of below ? below.split(".") : []) {
    path = `${path}.${id}`;
    if (machines.at(path) === undefined) return path;
  }
  return undefined;
}

/** Logs an unknown event as its receiver would. A stand-in takes any event, so the declared machine decides for it. */
export function logIfUnknown(machines: RunMachines, sending: Sending): void {
  const { core } = machines.own.runtime;
  const receiver = machineWithoutSchemaAt(machines, sending.to);
  if (receiver !== undefined && isUnknownEvent(receiver, sending.type)) logUnknownEvent(core, receiver, sending);
}

/** Logs the unknown events of the last step between the machines within one node or actor. */
export function logInnerEvents(machines: RunMachines): void {
  for (const { isRaised, receiver, ...sending } of innerEventsOf(machines))
    if (!isRaised) logUnknownEvent(machines.own.runtime.core, receiver, sending);
}

/** Describes the unknown events that machines have sent to themselves in the last step. Nobody else can be meant. */
export function unknownRaisesOf(machines: RunMachines): readonly string[] {
  return innerEventsOf(machines).flatMap(({ isRaised, receiver, from, type }) =>
    isRaised ? `${from} raised ${type}, but has no transition for it; ${judgeUnknownEvent(receiver, type).hint}` : [],
  );
}

/** The name of an actor that the machine at this path has invoked or spawned. */
export function labelOfInner(actor: AnyActor, path: string): string {
  return `${nameOf(actor)} in ${path}`;
}

function innerEventsOf(machines: RunMachines): readonly InnerSending[] {
  return machines.active.flatMap(({ path, machine }) => {
    const label = (actor: unknown): string =>
      actor === machine.actor?.root ? path : labelOfInner(actor as AnyActor, path);
    return machine.record.misspelt.map(({ from, type, to, receiver }) => ({
      from: label(from),
      type,
      to: label(to),
      receiver,
      isRaised: from === to,
    }));
  });
}

/** A schema may rename an event, so the machine behind one cannot judge it. */
function machineWithoutSchemaAt(machines: RunMachines, path: string): AnyStateMachine | undefined {
  const member = machines.at(path);
  if (member?.actor !== undefined) return undefined;
  if (member !== undefined) return machineHostOf(member.node)?.spec.events ? undefined : member.machine.original;
  const spec = declaredSpecAt(machines.own.runtime.core, path);
  return spec?.machineOptions?.events === undefined ? spec?.machine : undefined;
}

function declaredSpecAt(core: NodeCore, path: string): MachineTemplate | undefined {
  const above = parentPath(path);
  if (above === null) return undefined;
  const isIt = ({ id }: { readonly id: string }): boolean => id === lastToken(path);
  if (above === core.path) {
    const owned = core.options.children.find(isIt)?.owned;
    return owned ? machinesOfStarters.get(owned.starter) : undefined;
  }
  const child = declaredSpecAt(core, above)?.children?.find(isIt);
  return hasMachine(child) ? child : undefined;
}
