/**
 * A _program_ is plain data: an application's set-up, its requests and one deploy. It follows from the seed alone.
 *
 * It avoids the harms that no deploy can avoid. All work but the export ends within a stop's time, and no deadline is
 * shorter than the wait for a successor, except that of an order's check, which needs no other process.
 */
import { Dice } from "../fleet/dice.js";
import { wholeBetween } from "../releases/ranges.js";

const CHANGES = ["none", "event", "state", "field", "rename", "index", "schema"] as const;
/** What the new release changes. `application.ts` has the code of each change. */
export type Change = (typeof CHANGES)[number];

const USUAL_KINDS = ["send", "ask", "order", "task", "run", "review", "lock", "live", "broadcast"] as const;
export type RequestKind = (typeof USUAL_KINDS)[number] | "post" | "refund" | "postRefund" | "queuedReview";

export interface Request {
  /** Unique in the program. Whatever the request causes carries it. */
  readonly mark: string;
  readonly kind: RequestKind;
  readonly atMs: number;
  readonly account: string;
  /** How long its handler, step, promise or lock takes, or its transaction stays open. */
  readonly workMs: number;
  /** Chooses among the processes that can take the request. */
  readonly caller: number;
}

export interface Replacement {
  /** The replica that is the root at that time, or another one. If no old replica fits, any is replaced. */
  readonly replaces: "root" | "other";
  /** The successor serves `gapMs` before the stop, or it starts `gapMs` after the stop's beginning or end. */
  readonly successor: "before" | "during" | "after";
  readonly gapMs: number;
}

export interface Program {
  readonly seed: number;
  /** Actors in a log, as on JetStream, or in tables with posts and queued signals, as on PostgreSQL. */
  readonly storage: "log" | "tables";
  readonly commitMs: number;
  readonly change: Change;
  readonly raisesVersion: boolean;
  /** Whether the desk, to which the accounts send events, is a singleton. Otherwise the web process runs it. */
  readonly movesDesk: boolean;
  /** Whether the web process, which is never the root, hosts actors too. */
  readonly webHostsActors?: boolean;
  /** Whether an actor's promise runs until its signal aborts, and so outlasts every stop. */
  readonly hasExport: boolean;
  /** How long the export and the desk need after their signals abort. */
  readonly cleanUpMs: number;
  readonly tickMs: number;
  readonly requests: readonly Request[];
  readonly deployAtMs: number;
  /** One for each replica. */
  readonly replacements: readonly Replacement[];
}

export const ACCOUNTS = ["a0", "a1", "a2", "a3", "a4", "a5"];
/** The load begins at this time, and lasts so long. */
export const START_MS = 2_000;
export const LOAD_MS = 15_000;
const GAP_MAX_MS = 5_000;
/** A stop gives work 7.5 s in a replica that has children. */
const WORK_MAX_MS = 6_000;

export function drawProgram(seed: number): Program {
  const dice = new Dice(seed);
  const change = CHANGES[seed % CHANGES.length] as Change;
  const storage = change === "schema" || dice.chance(0.5) ? "tables" : "log";
  const kinds = kindsOf(dice, storage, change);
  return {
    seed,
    storage,
    commitMs: dice.pick([1, 3, 20]),
    change,
    // An old replica cannot load an actor that is in a new state, so the manual asks for a higher version.
    raisesVersion: change === "state" || (change !== "none" && change !== "schema" && dice.chance(0.5)),
    movesDesk: dice.chance(0.4),
    hasExport: dice.chance(0.3),
    cleanUpMs: dice.pick([0, 200, 1_500]),
    tickMs: dice.pick([1_000, 2_000, 5_000]),
    requests: Array.from({ length: wholeBetween(dice, 20, 70) }, (_, place) => drawRequest(dice, kinds, place)),
    deployAtMs: 500 + Math.round(4_500 * dice.random()),
    replacements: Array.from({ length: dice.pick([2, 2, 3]) }, () => ({
      replaces: dice.pick(["root", "other"]),
      successor: dice.pick(["before", "during", "after"]),
      gapMs: dice.durationMs(GAP_MAX_MS),
    })),
  };
}

export function hasOrders({ requests }: Program): boolean {
  return requests.some(({ kind }) => kind === "order");
}

/** A program has only some kinds of request, so that each is frequent enough to meet a stop. */
function kindsOf(dice: Dice, storage: Program["storage"], change: Change): RequestKind[] {
  const hasTables = storage === "tables";
  const possible: RequestKind[] = hasTables ? [...USUAL_KINDS, "post", "queuedReview"] : [...USUAL_KINDS];
  const some = dice.shuffled(possible).slice(0, wholeBetween(dice, 1, 6));
  if (change === "event") return [...some, "refund", hasTables ? "postRefund" : "refund"];
  if (change === "schema") return [...some, "queuedReview"];
  return [...some, change === "state" || change === "index" ? "order" : "send"];
}

function drawRequest(dice: Dice, kinds: readonly RequestKind[], place: number): Request {
  const kind = dice.pick(kinds);
  return {
    mark: `${kind}-${place}`,
    kind,
    atMs: Math.round(dice.random() * LOAD_MS),
    account: dice.pick(ACCOUNTS),
    workMs: dice.durationMs(kind === "lock" ? 500 : WORK_MAX_MS),
    caller: wholeBetween(dice, 1, 1_000),
  };
}
