/** Draws a program with default options, and a deploy for it. */
import { Dice } from "../fleet/dice.js";
import { wholeBetween } from "../releases/ranges.js";

export const ROOT = "shop";
export const CLIENT = "client";

/** How a node comes to run. A deploy replaces the processes of the last four; the others end and start with their parent. */
export type PlaceKind = "thread" | "listed" | "process" | "pool" | "root" | "declared" | "joined" | "member";

export interface Place {
  /** A member has that of its pool, and a number. Each of its processes takes a new id. */
  readonly path: string;
  readonly kind: PlaceKind;
  /** False for a node that only relays, and serves calls. */
  readonly hasMachine: boolean;
  /** How long the promise that its machine invokes needs after its signal has aborted. */
  readonly cleanupMs: number;
}

/** What is done again and again, at `from`, to the node or pool `to`. */
export interface Flow {
  /** The first three are a machine's, on its timers. The others are plain code's. */
  readonly kind: "event" | "ask" | "lock" | "call" | "send" | "plainAsk" | "stream";
  readonly from: string;
  readonly to: string;
  /** Where the receiver passes an event on to, or whom a call's handler asks. */
  readonly onward: string | null;
  readonly everyMs: number;
  readonly workMs: number;
}

export interface Replacement {
  readonly place: Place;
  readonly afterMs: number;
  readonly startsFirst: boolean;
  /** Between the successor's start and the signal to its predecessor, or between that one's end and the start. */
  readonly gapMs: number;
}

export interface Program {
  readonly hasHosting: boolean;
  readonly places: readonly Place[];
  readonly flows: readonly Flow[];
  readonly deploy: readonly Replacement[];
}

const REPLACEABLE: ReadonlySet<PlaceKind> = new Set(["root", "declared", "joined", "member"]);
const GAP_MAX_MS = 5_000;
const WORK_MAX_MS = 300;

/** Streams have dice of their own, so the rest of the program is the same without them. */
export function programOf(seed: number, { hasStreams = true } = {}): Program {
  const dice = new Dice(seed);
  const hasHosting = dice.chance(0.5);
  const places = drawPlaces(dice);
  const drawn = Array.from({ length: wholeBetween(dice, 3, 9) }, () => drawFlow(dice, places, hasHosting));
  // `lock.held` does not say which invocation has got the lock, so a machine has one.
  const flows = drawn.filter((flow) => flow.kind !== "lock" || flow === drawn.find((other) => isAlike(other, flow)));
  const replaced = dice.shuffled(places.filter(isReplaceable)).slice(0, 4);
  if (hasStreams) flows.push(...drawStreamFlows(new Dice(seed + 2 ** 30), places));
  return { hasHosting, places, flows, deploy: replaced.map((place) => drawReplacement(dice, place)) };
}

export function isReplaceable({ kind }: Place): boolean {
  return REPLACEABLE.has(kind);
}

export function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf(".")));
}

function drawPlaces(dice: Dice): Place[] {
  const draw = (path: string, kind: PlaceKind, hasMachine = dice.chance(0.8)): Place => {
    const cleanupMs = dice.chance(0.3) ? dice.durationMs(700) : 0;
    return { path, kind, hasMachine, cleanupMs };
  };
  const places = [draw(ROOT, "root")];
  for (let number = wholeBetween(dice, 2, 7); number > 0; number--) {
    const parent = dice.pick(places.filter(mayHaveChildren));
    const mayList = parent.hasMachine && !places.some(({ path }) => path.startsWith(`${parent.path}.listed`));
    const kind = dice.pick(["thread", "process", "declared", "joined", "pool", mayList ? "listed" : "joined"] as const);
    const path = `${parent.path}.${kind}${number}`;
    places.push(draw(path, kind, kind === "listed" || (kind !== "pool" && (number === 1 || dice.chance(0.8)))));
    if (kind !== "pool") continue;
    for (let member = wholeBetween(dice, 1, 2); member > 0; member--)
      places.push(draw(`${path}.member${member}`, "member", true));
  }
  return places;
}

function mayHaveChildren({ path, kind }: Place): boolean {
  return kind !== "pool" && kind !== "member" && kind !== "listed" && path.split(".").length < 3;
}

function drawFlow(dice: Dice, places: readonly Place[], hasHosting: boolean): Flow {
  const kind = dice.pick([
    "event",
    "event",
    "ask",
    "call",
    "call",
    "send",
    "plainAsk",
    hasHosting ? "lock" : "event",
  ] as const);
  const machines = places.filter(({ hasMachine }) => hasMachine).map(({ path }) => path);
  const nodes = places.filter((place) => place.kind !== "pool" && place.kind !== "listed").map(({ path }) => path);
  const addressable = places.filter((place) => place.kind !== "member");
  const receivers = addressable.filter((place) => place.hasMachine || place.kind === "pool").map(({ path }) => path);
  const servers = addressable.filter((place) => place.kind !== "listed").map(({ path }) => path);
  const isOfMachine = kind === "event" || kind === "ask" || kind === "lock";
  const to = dice.pick(kind === "call" ? servers : receivers);
  // A pool's only member cannot finish a call that waits for its own successor.
  const isLonePool = places.filter(({ kind: each, path }) => each === "member" && parentOf(path) === to).length === 1;
  const nexts = receivers.filter((path) => kind !== "call" || !isLonePool || path !== to);
  const hasOnward = kind === "send" || ((kind === "event" || kind === "call") && dice.chance(0.5));
  return {
    kind,
    from: dice.pick(isOfMachine ? machines : [...nodes, CLIENT]),
    to,
    onward: hasOnward && nexts.length > 0 ? dice.pick(nexts) : null,
    everyMs: wholeBetween(dice, kind === "event" ? 20 : 60, 500),
    workMs: dice.durationMs(WORK_MAX_MS),
  };
}

function drawStreamFlows(dice: Dice, places: readonly Place[]): Flow[] {
  const nodes = places.filter(({ kind }) => kind !== "pool" && kind !== "listed").map(({ path }) => path);
  const servers = places.filter(({ kind }) => kind !== "member" && kind !== "listed").map(({ path }) => path);
  return Array.from({ length: wholeBetween(dice, 1, 3) }, () => ({
    kind: "stream",
    from: dice.pick([...nodes, CLIENT]),
    to: dice.pick(servers),
    onward: null,
    everyMs: wholeBetween(dice, 300, 1_500),
    workMs: WORK_MAX_MS,
  }));
}

function isAlike(one: Flow, other: Flow): boolean {
  return one.kind === other.kind && one.from === other.from;
}

function drawReplacement(dice: Dice, place: Place): Replacement {
  return {
    place,
    afterMs: dice.durationMs(2_000),
    startsFirst: dice.chance(0.5),
    gapMs: dice.durationMs(GAP_MAX_MS),
  };
}
