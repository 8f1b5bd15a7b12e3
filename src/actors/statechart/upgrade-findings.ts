/**
 * Finds what a snapshot that fits its machine has missed: the machine would have done it on the way to this state, but
 * an older machine took that way. The actor is not paused for a finding, since it may well run correctly.
 */
import { isDeepStrictEqual } from "node:util";
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { declarationsOf, type Spawn } from "./declarations.js";
import { describeMachine, hasTransitionFor, isMachine } from "../../statechart/describe.js";
import type { DurableActor } from "./durable-actor.js";
import { activeNodes } from "./fit.js";
import { isActive } from "./invoke-options.js";
import { actorsOf, childLogic, findListed, type ListedActors } from "./listed-actors.js";
import { type Finding, missedTransition, type RunningMachine } from "./missed-transitions.js";
import { decodeSnapshot } from "./snapshot-codec.js";
import type { Stored, StoredChild } from "./stored-snapshot.js";
import { changedDelayOf } from "./changed-delays.js";

/** `src` is the source under which the child is stored. */
type NamedSpawn = Omit<Spawn, "source"> & { readonly src: string };

/**
 * Examines a restored actor and its child machines. It takes trial steps, so drop the actor afterwards.
 *
 * @param original The snapshot as it was stored, before any migration.
 * @throws StepFailure
 */
export function upgradeFindings(machine: AnyStateMachine, actor: DurableActor, original: Stored): Finding[] {
  const machines = runningMachines(
    machine,
    actor.listedActors(),
    decodeSnapshot(actor.save().bytes).root,
    original,
    [],
  );
  const findings = machines.flatMap((each) =>
    [...missingFields(each), ...changedDelays(each), ...unhandledEvents(each, machines), ...childFindings(each)].map(
      located(each),
    ),
  );
  for (const each of machines) {
    const missed = missedTransition(each, actor);
    // The trial has changed the actor, so that further trials would not start from the stored state.
    if (missed !== null) return [located(each)(missed), ...findings];
  }
  return findings;
}

function runningMachines(
  machine: AnyStateMachine,
  shared: ListedActors,
  stored: Stored,
  original: Stored | undefined,
  path: readonly string[],
): RunningMachine[] {
  const below = Object.entries(stored.children ?? {}).flatMap(([id, child]) => {
    const logic = childLogic(machine, child.src, shared);
    if (!isMachine(logic) || !isActive(child)) return [];
    const before = original?.children?.[id]?.snapshot as Stored | undefined;
    return runningMachines(logic, shared, child.snapshot as Stored, before, [...path, id]);
  });
  return [{ machine, shared, stored, original, path, nodes: activeNodes(machine.root, stored.value) }, ...below];
}

function located({ path }: RunningMachine): (finding: Finding) => Finding {
  const prefix = path.map((id) => `in the child ${id}, `).join("");
  return (finding) => ({ ...finding, reason: prefix + finding.reason });
}

function warning(reason: string): Finding {
  return { severity: "warning", reason };
}

function missingFields({ machine, stored }: RunningMachine): Finding[] {
  return declarationsOf(machine)
    .contextFields.filter((field) => !Object.hasOwn(stored.context as object, field))
    .map((field) =>
      warning(`the context lacks the field ${field}, whose initial value is computed; set it in migrate`),
    );
}

function changedDelays({ nodes, stored, original = stored }: RunningMachine): Finding[] {
  return nodes.flatMap((node) => {
    // A timer that has fired is saved under its new key.
    const earlier = changedDelayOf(node, { ...stored, settled: original.settled ?? [] });
    const change = changedDelayOf(node, stored) ?? earlier;
    if (change === undefined) return [];
    const { state, from, to, hasFired } = change;
    const effect = hasFired ? "has fired, and does not fire again" : "fires at the later of the two deadlines";
    return [warning(`"after ${from}" of ${state} has become "after ${to}": its timer ${effect}`)];
  });
}

function unhandledEvents({ stored }: RunningMachine, machines: readonly RunningMachine[]): Finding[] {
  return (stored.timers ?? []).flatMap((timer) => {
    if (timer.state !== undefined) return [];
    const target = machines.find(({ path }) => isDeepStrictEqual(path, timer.target));
    if (target === undefined || hasTransitionFor(describeMachine(target.machine), timer.event.type)) return [];
    return [warning(`the delayed event ${timer.event.type} is pending, but no state handles it`)];
  });
}

function childFindings({ machine, shared, stored, nodes }: RunningMachine): Finding[] {
  const spawns = declarationsOf(machine).spawns.flatMap(({ source, ...spawn }): NamedSpawn[] => {
    const src = typeof source === "string" ? source : findListed(source, actorsOf(machine), shared)?.src;
    return src === undefined ? [] : [{ ...spawn, src }];
  });
  const children = Object.entries(stored.children ?? {});
  const running = children.filter(([, child]) => isActive(child));
  const absent = spawns.filter(
    (spawn) =>
      nodes.some((node) => node === spawn.enteredState) && !children.some(([id, child]) => creates(spawn, id, child)),
  );
  return [
    ...running.flatMap(([id, child]) => childFinding(id, child, nodes, spawns) ?? []),
    ...absent.map(({ src }) => warning(`a new actor spawns ${src} on its way to this state, but no such child runs`)),
  ];
}

function childFinding(
  id: string,
  child: StoredChild,
  nodes: readonly AnyStateNode[],
  spawns: readonly NamedSpawn[],
): Finding | null {
  const invoke = nodes.flatMap((node) => node.invoke).findLast((each) => each.id === id);
  if (invoke?.systemId !== undefined && invoke.systemId !== child.systemId) {
    const reason = `the child ${id} cannot get the systemId ${invoke.systemId}, because two children would share one`;
    return { severity: "stuck", reason };
  }
  if (invoke !== undefined) return null;
  const lacks = spawns.filter((spawn) => creates(spawn, id, child)).map((spawn) => lackedOption(spawn, child));
  if (lacks.length > 0 && !lacks.includes(null)) {
    return { severity: "stuckIfChanged", reason: `the child ${id} was spawned without ${lacks[0]}` };
  }
  // XState derives such an id for an `invoke` that has none.
  const wasInvoked = lacks.length === 0 && /^\d+\./.test(id) && nodes.some((node) => id.endsWith(node.id));
  return wasInvoked ? warning(`the child ${id} is no longer invoked, so leaving its state will not stop it`) : null;
}

function creates(spawn: NamedSpawn, id: string, child: StoredChild): boolean {
  return spawn.src === child.src && (spawn.id ?? id) === id;
}

function lackedOption({ systemId, syncSnapshot }: NamedSpawn, child: StoredChild): string | null {
  if (systemId === true && child.systemId === undefined) return "a systemId";
  if (typeof systemId === "string" && systemId !== child.systemId) return `the systemId ${systemId}`;
  return syncSnapshot && child.syncSnapshot !== true ? "syncSnapshot" : null;
}
