/**
 * Works out from the truth what stood in the way of an event.
 *
 * An event's _route_ is the places from its sender to its target. An _obstacle_ is a time in which a disturbance hit the
 * route, or one of its places had no ready node. A slow line is no obstacle: it only lengthens the time in flight.
 */
import { RECOVERY_MS } from "./rules.js";
import { type Disturbance, isAtOrBelow, type Life, parentOf, type Place, type SentEvent, type Truth } from "./truth.js";

export interface Obstacle {
  readonly kind: Disturbance["kind"] | "absence";
  readonly fromMs: number;
  readonly untilMs: number;
}

export interface Route {
  readonly hops: number;
  readonly isToPool: boolean;
  /** The lives of the relays and the target, without the relays that share the sender's process and so its fate. */
  readonly lives: readonly Life[];
  /** Sorted by their beginnings. */
  readonly obstacles: readonly Obstacle[];
  readonly slowLines: readonly Obstacle[];
}

/** How many nodes an event passes at a place. A replica is a member of a pool. */
const NODE_COUNTS: Readonly<Record<Place["kind"], number>> = { machine: 1, relay: 1, pool: 2, singleton: 3, desk: 3 };

export class Routes {
  readonly #truth: Truth;
  readonly #known = new Map<string, Route>();

  constructor(truth: Truth) {
    this.#truth = truth;
  }

  of({ sender, target }: SentEvent): Route {
    const key = `${sender.path} ${target}`;
    const route = this.#known.get(key) ?? routeOf(this.#truth, sender, target);
    this.#known.set(key, route);
    return route;
  }
}

/** The first moment from `atMs` on at which the route has recovered from its obstacles, and stays clear for a crossing. */
export function clearMsOf(obstacles: readonly Obstacle[], atMs: number, inFlightMs: number): number {
  let clearMs = atMs;
  for (const { fromMs, untilMs } of obstacles)
    if (fromMs <= clearMs + inFlightMs) clearMs = Math.max(clearMs, untilMs + RECOVERY_MS);
  return clearMs;
}

/** The obstacles that were in force, or not yet recovered from, at some moment of a time span. */
export function obstaclesDuring(obstacles: readonly Obstacle[], fromMs: number, untilMs: number): Obstacle[] {
  return obstacles.filter((obstacle) => obstacle.fromMs <= untilMs && fromMs <= obstacle.untilMs + RECOVERY_MS);
}

function routeOf(truth: Truth, sender: Life, target: string): Route {
  const passed = truth.places.filter(({ path }) => isBetween(path, sender.place, target));
  const sharesFate = ({ path, processes }: Place): boolean =>
    path !== target && isAtOrBelow(sender.place, path) && processes.includes(sender.process);
  const places = passed.filter((place) => !sharesFate(place));
  const processes = [...new Set([sender.process, ...places.flatMap((place) => place.processes)])];
  const livesAt = ({ path }: Place): Life[] => truth.lives.filter(({ place }) => place === path);
  const disturbances = truth.disturbances.filter((disturbance) => hits(disturbance, processes, target));
  const obstacles = [
    ...disturbances.filter(({ kind }) => kind !== "slowLine"),
    ...places.flatMap((place) => absencesOf(livesAt(place))),
  ];
  // The election of a singleton may choose a replica that has just died. A desk lives as long as its replica.
  const isToSingleton = places.some(({ kind }) => kind === "singleton");
  const desks = truth.places.filter(({ kind }) => isToSingleton && kind === "desk");
  return {
    hops: passed.reduce((sum, { kind }) => sum + NODE_COUNTS[kind], -1),
    isToPool: places.some(({ path, kind }) => path === target && kind === "pool"),
    lives: [...places, ...desks].flatMap(livesAt),
    obstacles: obstacles.toSorted((one, other) => one.fromMs - other.fromMs),
    slowLines: disturbances.filter(({ kind }) => kind === "slowLine"),
  };
}

function isBetween(path: string, from: string, to: string): boolean {
  let top = from;
  while (!isAtOrBelow(to, top)) top = parentOf(top);
  return isAtOrBelow(path, top) && (isAtOrBelow(from, path) || isAtOrBelow(to, path));
}

/** Faults of the network do not reach a route within one process. */
function hits({ kind, victims }: Disturbance, processes: readonly string[], target: string): boolean {
  const hitCount = processes.filter((name) => victims.includes(name)).length;
  if (kind === "slowReceiver") return victims.includes(target);
  if (kind === "stall") return hitCount > 0;
  if (kind === "partition") return hitCount > 0 && hitCount < processes.length;
  return processes.length > 1 && (kind !== "outage" || hitCount > 0);
}

/** The times in which none of the lives of one place was ready. */
function absencesOf(lives: readonly Life[]): Obstacle[] {
  const absences: Obstacle[] = [];
  const served = lives.filter(({ readyMs, leavingMs }) => readyMs < leavingMs);
  let fromMs = -Infinity;
  for (const { readyMs, leavingMs } of served.toSorted((one, other) => one.readyMs - other.readyMs)) {
    if (readyMs > fromMs) absences.push({ kind: "absence", fromMs, untilMs: readyMs });
    fromMs = Math.max(fromMs, leavingMs);
  }
  return fromMs === Infinity ? absences : [...absences, { kind: "absence", fromMs, untilMs: Infinity }];
}
