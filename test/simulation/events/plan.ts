/** Draws all that a seed decides in advance: the tree, the flows of events, and the faults. */
import { Dice } from "../fleet/dice.js";
import { type Disturbance, parentOf, type Place } from "./truth.js";

export const ROOT = "net";
export const SINGLETON = "net.feed";
export const DESK = "net.desk";

export interface PlannedPlace extends Place {
  /** Who starts its nodes: a process manager, the parent's supervisor, or the list of the parent's machine. */
  readonly starter: "process" | "supervisor" | "list";
}

/** Each machine at `from` sends to `to`. */
export interface Flow {
  readonly from: string;
  readonly to: string;
  readonly usesSendParent: boolean;
  readonly everyMs: number;
}

export type FaultKind = Disturbance["kind"] | "kill" | "stop" | "move";

export interface Fault {
  readonly kind: FaultKind;
  readonly victims: readonly string[];
  /** Counts from the start of the flows. */
  readonly atMs: number;
  /** For a kill or a stop, how long the process stays down. */
  readonly forMs: number;
  /** From 0 to 1: how lossy or slow. */
  readonly severity: number;
}

export interface Plan {
  readonly commandTimeoutMs: number;
  readonly places: readonly PlannedPlace[];
  readonly processes: readonly string[];
  /** The places whose machines have an asynchronous `events` schema. */
  readonly validating: readonly string[];
  readonly flows: readonly Flow[];
  readonly faults: readonly Fault[];
  readonly flowingMs: number;
}

const ALL_KINDS: readonly FaultKind[] = [
  "kill",
  "stop",
  "stall",
  "outage",
  "partition",
  "lossyLine",
  "slowLine",
  "slowReceiver",
  "move",
];

/** Seeds take these in turn. One fault excuses the losses of another, so the rules are strictest with few kinds. */
const THEMES: readonly (readonly FaultKind[])[] = [
  [],
  ...ALL_KINDS.map((kind) => [kind]),
  ["slowLine", "stop"],
  ["slowReceiver", "stop"],
  ["outage", "kill"],
  ["kill", "stop", "move"],
  ALL_KINDS,
  ALL_KINDS,
];

export function planOf(seed: number): Plan {
  const dice = new Dice(seed * 4 + 2);
  const theme = THEMES[seed % THEMES.length] ?? [];
  const commandTimeoutMs = dice.pick([15_000, 30_000]);
  const hasSingleton = dice.chance(0.2) || (theme.length === 1 && theme[0] === "move");
  const places = drawPlaces(dice, hasSingleton);
  const processes = [...new Set(places.flatMap((place) => place.processes))];
  const flows = drawFlows(dice, places);
  const targets = [...new Set(flows.map(({ to }) => to))];
  const kinds = theme.filter((kind) => kind !== "move" || hasSingleton);
  const faults = drawFaults(dice, kinds, { commandTimeoutMs, processes, targets });
  const isSlow = (path: string): boolean => faults.some(({ victims }) => victims.includes(path));
  const validating = targets.filter((path) => isSlow(path) || dice.chance(0.15));
  const flowingMs = Math.max(10_000, ...faults.map(({ atMs, forMs }) => atMs + forMs + 4_000));
  return { commandTimeoutMs, places, processes, validating, flows, faults, flowingMs };
}

/** A tree with a singleton is an application: its root has no machine, and its other children are remote. */
function drawPlaces(dice: Dice, hasSingleton: boolean): PlannedPlace[] {
  const kind = hasSingleton || dice.chance(0.25) ? "relay" : "machine";
  const places: PlannedPlace[] = [{ path: ROOT, kind, processes: ["root"], starter: "process" }];
  const levels = dice.pick([2, 3, 3, 4]);
  const count = dice.pick([3, 4, 5, 6, 7]);
  const mayHaveChild = ({ path, starter }: PlannedPlace): boolean => starter !== "list" && levelOf(path) < levels;
  for (let index = 0; index < count; index++) {
    const parents = places.filter(mayHaveChild);
    const parent = dice.pick(dice.chance(0.5) ? parents.slice(-1) : parents);
    const isRemote = index === 0 || (hasSingleton && parent.path === ROOT) || dice.chance(0.45);
    const mayRelay = index < count - 2 && levelOf(parent.path) + 1 < levels;
    places.push(drawChild(dice, parent, "abcdefg".charAt(index), { isRemote, mayRelay }));
  }
  const owners = places.filter((place) => place.kind === "machine" && mayHaveChild(place));
  if (owners.length > 0 && dice.chance(0.45)) {
    const processes = ["member1", "member2", "member3"].slice(0, dice.pick([1, 2, 2, 3]));
    places.push({ path: `${dice.pick(owners).path}.pool`, kind: "pool", processes, starter: "process" });
  }
  if (!hasSingleton) return places;
  const ofReplicas = { processes: ["replica1", "replica2"], starter: "supervisor" } as const;
  return [
    ...places,
    { path: SINGLETON, kind: "singleton", ...ofReplicas },
    { path: DESK, kind: "desk", ...ofReplicas },
  ];
}

function drawChild(
  dice: Dice,
  parent: PlannedPlace,
  id: string,
  { isRemote, mayRelay }: { readonly isRemote: boolean; readonly mayRelay: boolean },
): PlannedPlace {
  const path = `${parent.path}.${id}`;
  const kind = mayRelay && dice.chance(0.4) ? "relay" : "machine";
  if (isRemote) return { path, kind, processes: [id], starter: "process" };
  const isListed = kind === "machine" && parent.kind === "machine" && dice.chance(0.5);
  return { path, kind, processes: parent.processes, starter: isListed ? "list" : "supervisor" };
}

function levelOf(path: string): number {
  return path.split(".").length;
}

/** Only the nodes of a replica know the singleton's alias. */
function drawFlows(dice: Dice, places: readonly Place[]): Flow[] {
  const senders = places.filter(({ kind }) => kind !== "relay");
  const targets = places.filter(({ kind }) => kind === "machine" || kind === "pool");
  const flows = new Map<string, Flow>();
  const add = (from: string, to: string): void => {
    const usesSendParent = to === parentOf(from) && dice.chance(0.8);
    flows.set(`${from} ${to}`, { from, to, usesSendParent, everyMs: dice.pick([100, 250, 500, 1_000]) });
  };
  const addAny = (from: string): void => add(from, dice.pick(targets.filter(({ path }) => path !== from)).path);
  for (const { path, kind } of senders) {
    const isParentMachine = targets.some((target) => target.path === parentOf(path));
    if (isParentMachine && (kind === "pool" || dice.chance(0.3))) add(path, parentOf(path));
    if (kind === "pool") add(dice.pick(senders.filter((sender) => sender.path !== path)).path, path);
    else if (kind === "desk") add(path, SINGLETON);
    else addAny(path);
  }
  return [...flows.values()];
}

interface Stage {
  readonly commandTimeoutMs: number;
  readonly processes: readonly string[];
  readonly targets: readonly string[];
}

/** A fault begins during the one before it, or after that one has ended. */
function drawFaults(dice: Dice, kinds: readonly FaultKind[], stage: Stage): Fault[] {
  const faults: Fault[] = [];
  const count = kinds.length === 0 ? 0 : dice.pick(kinds.length > 2 ? [3, 4, 5] : [2, 3]);
  const turns = dice.shuffled(kinds.length > 2 ? kinds : []);
  let atMs = 2_000 + dice.durationMs(2_000);
  for (let index = 0; index < count; index++) {
    const order = turns.length > 0 ? turns : kinds;
    const kind = order[index % order.length] as FaultKind;
    const isLong = dice.chance(kind === "slowReceiver" ? 0.6 : 0.25);
    const longMs = stage.commandTimeoutMs * (kind === "slowReceiver" ? 2 : 1) + dice.durationMs(10_000);
    const shortMs = (kind === "slowLine" ? 5_000 : 0) + dice.durationMs(stage.commandTimeoutMs);
    const forMs = isLong ? longMs : shortMs;
    faults.push({ kind, victims: drawVictims(dice, kind, stage), atMs, forMs, severity: dice.random() });
    const overlaps = dice.chance(kinds.length > 1 ? 0.6 : 0.2);
    atMs += overlaps ? Math.round(forMs * dice.random()) : forMs + dice.durationMs(10_000);
  }
  return faults;
}

function drawVictims(dice: Dice, kind: FaultKind, { processes, targets }: Stage): readonly string[] {
  if (kind === "lossyLine" || kind === "slowLine" || kind === "move") return [];
  if (kind === "slowReceiver") return [dice.pick(targets)];
  const count = kind === "partition" ? Math.ceil(dice.random() * (processes.length - 1)) : 1;
  return dice.shuffled(processes).slice(0, count);
}

export function describePlan({ commandTimeoutMs, places, validating, flows, faults }: Plan): string[] {
  const schemaOf = (path: string): string => (validating.includes(path) ? ", with a schema" : "");
  return [
    `commandTimeoutMs ${commandTimeoutMs}`,
    ...places.map(
      ({ path, kind, processes, starter }) =>
        `${path}: ${kind} in ${processes.join(", ")}, started by a ${starter}${schemaOf(path)}`,
    ),
    ...flows.map(
      ({ from, to, usesSendParent, everyMs }) =>
        `${from} ${usesSendParent ? "sendParent" : "sendToNode"} ${to} every ${everyMs} ms`,
    ),
    ...faults.map(
      ({ kind, victims, atMs, forMs }) => `after ${atMs} ms: ${[kind, ...victims].join(" ")} for ${forMs} ms`,
    ),
  ];
}
