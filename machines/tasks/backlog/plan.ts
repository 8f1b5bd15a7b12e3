/**
 * Chooses the rows that the feeder reads next. It refills each share (see `room.ts`) that is half empty, so that rows come
 * in batches: first with tasks that can pass their limits, and then with tasks that will wait at one. Every row that is
 * read from a due lane is admitted.
 */
import { isKeyed } from "../limits/admission.js";
import type { Board } from "../board.js";
import { countFreeSlots } from "../crew.js";
import type { Plan } from "./contract.js";
import { allLanes, type Lane, mayOpenLane, sampleOf } from "./lanes.js";
import {
  type Bottleneck,
  bottleneckOf,
  type Candidate,
  hasRoom,
  limitLineOf,
  type Line,
  shareOf,
  workerLineOf,
} from "./room.js";
import { stalledGates } from "./stored-order.js";
import { groupOf, shareNameOf } from "./window.js";

interface Source extends Candidate {
  readonly lane: Lane;
  readonly bottleneck: Bottleneck | null;
  /** How many of its rows can pass their limits now, and how many would then wait at one. */
  readonly passable: number;
  readonly blocked: number;
}

/** The lanes that feed one key's share of one line. */
type Sources = readonly [Source, ...Source[]];

interface Refill {
  readonly lane: Lane;
  readonly rows: number;
  /** Lower goes first if one read cannot hold all refills. */
  readonly turn: number;
}

const ROWS_MAX = 2_000;
const OVERFLOW_ROWS = 500;
/** A read of this many rows keeps workers busy, however many slots they have. */
const SLOTS_MAX = 100;

export function planReads(board: Board): Plan {
  const lanes = allLanes(board);
  const due = lanes.filter(({ sort }) => sort === "due");
  const wanted = withHalfEmptyShare(board, due)
    .map((lane) => sourceOf(board, lane))
    .toSorted((one, other) => readySince(one) - readySince(other));
  const passing = refill(
    board,
    wanted.filter((source) => source.passable > 0),
    false,
  );
  const blocked = nextAtLimits(wanted, passing);
  const urgent = [...passing, ...awaitedRefills(board, due), ...overflowRefills(board, lanes)];
  const refills = [...urgent.toSorted(byTurn), ...refill(board, blocked, true).toSorted(byTurn)];
  return { reads: readsOf(refills), lanes: lanes.length };
}

/** A key may have thousands of lanes, and its share is mostly full. So it is checked once, and before any limit. */
function withHalfEmptyShare(board: Board, lanes: readonly Lane[]): readonly Lane[] {
  const checked = new Map<string, boolean>();
  return lanes.filter((lane) => {
    const candidate = candidateOf(lane);
    const name = `${lane.weight} ${shareNameOf(candidate.group, candidate.task.fairKey)}`;
    const isWanted = checked.get(name) ?? isHalfEmpty(board, candidate, workerLineOf(board, candidate));
    checked.set(name, isWanted);
    return isWanted;
  });
}

function candidateOf(lane: Lane): Candidate {
  return { task: sampleOf(lane), group: groupOf(lane.type, lane.terms), weight: lane.weight };
}

function sourceOf(board: Board, lane: Lane): Source {
  const candidate = candidateOf(lane);
  const bottleneck = bottleneckOf(board, candidate.task);
  const passable = Math.min(lane.count, bottleneck?.free ?? Infinity);
  return { ...candidate, lane, bottleneck, passable, blocked: lane.count - passable };
}

function isHalfEmpty(board: Board, source: Candidate, line: Line): boolean {
  return line.own === 0 || line.own - source.weight < shareOf(board, source, line) / 2;
}

/**
 * Orders one key's lanes as the scheduler would. A task joins the line for a worker when it is created, but under a limit
 * only after its predecessor. The numbers of lanes, rows and turns come from one counter.
 */
function readySince({ task, lane }: Source): number {
  return Math.max(lane.number, isKeyed(task) ? lane.turn : lane.after);
}

/**
 * Tasks at a limit go on to the line for a worker by themselves. So while their key has rows left that could start, only
 * an earlier lane is read, and only for its first row.
 */
function nextAtLimits(sources: readonly Source[], passing: readonly Refill[]): readonly Source[] {
  const planned = new Map(passing.map(({ lane, rows }) => [lane, rows]));
  return grouped(sources, ({ group, task }) => shareNameOf(group, task.fairKey)).flatMap((ofKey) => {
    const firstLeft = ofKey.findIndex(({ lane, passable }) => (planned.get(lane) ?? 0) < passable);
    if (firstLeft === -1) return ofKey.filter(({ blocked }) => blocked > 0);
    const earlier = ofKey.slice(0, firstLeft).filter(({ passable }) => passable === 0);
    return earlier.map((source) => ({ ...source, blocked: 1 }));
  });
}

/** Refills the lines for workers, or those at limits. The bound counts what is planned as if it were in memory. */
function refill(board: Board, all: readonly Source[], isAtLimit: boolean): readonly Refill[] {
  const refills: Refill[] = [];
  let planned = 0;
  for (const ofLine of grouped(all, ({ group, bottleneck }) => (isAtLimit ? `${bottleneck?.gate}\n${group}` : group))) {
    const keys = grouped(ofLine, ({ task }) => task.fairKey)
      .map((sources) => ({ sources, line: lineOf(board, sources[0], isAtLimit), turn: turnOf(sources) }))
      .toSorted(byTurn);
    let joining = keys.filter(({ line }) => line.own === 0).length;
    let joined = 0;
    let slots = isAtLimit ? 0 : freeSlotsOf(board, ofLine[0]);
    const slotsEach = Math.ceil(slots / keys.length);
    for (const { sources, line, turn } of keys) {
      const [first] = sources;
      if (!isHalfEmpty(board, first, line)) continue;
      if (line.own === 0) joining -= 1;
      const share = shareOf(
        board,
        first,
        { ...line, others: line.others + joined, total: line.total + planned },
        joining,
      );
      const starting = Math.min(slots, slotsEach);
      let room = share - line.own + starting * first.weight;
      slots -= starting;
      if (line.own === 0 && room > 0) joined += 1;
      for (const source of sources) {
        if (room <= 0) break;
        const rows = Math.min(Math.ceil(room / source.weight), isAtLimit ? source.blocked : source.passable);
        refills.push({ lane: source.lane, rows, turn });
        room -= rows * source.weight;
        planned += rows * source.weight;
      }
    }
  }
  return refills;
}

function lineOf(board: Board, source: Source, isAtLimit: boolean): Line {
  const { bottleneck } = source;
  return isAtLimit && bottleneck !== null ? limitLineOf(board, source, bottleneck) : workerLineOf(board, source);
}

/** A key has one turn, however many lanes it has. A new key joins at the end of the round. */
function turnOf(sources: Sources): number {
  return sources.reduce((latest, { lane }) => Math.max(latest, lane.turn), sources[0].lane.number);
}

/** Tasks that start at once wait in no line, so they need no share. */
function freeSlotsOf(board: Board, { task }: Source): number {
  return board.isPaused(task.type) ? 0 : countFreeSlots(board, task, SLOTS_MAX);
}

/** A lane for which a gate has stalled is read in any case, because later tasks of its sequence may fill its share. */
function awaitedRefills(board: Board, due: readonly Lane[]): readonly Refill[] {
  return due
    .filter((lane) => stalledGates(board, lane.number).length > 0)
    .map((lane) => {
      const source = sourceOf(board, lane);
      const share = shareOf(board, source, lineOf(board, source, true));
      return { lane, rows: Math.max(1, Math.floor(share / 2 / lane.weight)), turn: lane.turn };
    });
}

function overflowRefills(board: Board, lanes: readonly Lane[]): readonly Refill[] {
  return lanes
    .filter((lane) => lane.sort === "overflow" && mayAdvance(board, lane))
    .map((lane) => ({ lane, rows: OVERFLOW_ROWS, turn: lane.turn }));
}

/** An overflow's first task needs a lane of its own, or room in memory. */
function mayAdvance(board: Board, overflow: Lane): boolean {
  const { type, terms, blocked = null } = overflow;
  if (blocked === null || mayOpenLane(board, type, terms)) return true;
  return hasRoom(board, sourceOf(board, { ...overflow, terms: blocked }), true);
}

function readsOf(refills: readonly Refill[]): Plan["reads"] {
  const limits = new Map<Lane, number>();
  let rest = ROWS_MAX;
  for (const { lane, rows } of refills) {
    if (rest <= 0) break;
    limits.set(lane, (limits.get(lane) ?? 0) + Math.min(rows, rest));
    rest -= rows;
  }
  return Array.from(limits, ([{ number, after }, limit]) => ({ lane: number, after, limit }));
}

function grouped(sources: readonly Source[], nameOf: (source: Source) => string | null): readonly Sources[] {
  const groups = new Map<string | null, [Source, ...Source[]]>();
  for (const source of sources) {
    const name = nameOf(source);
    const group = groups.get(name);
    if (group === undefined) groups.set(name, [source]);
    else group.push(source);
  }
  return [...groups.values()];
}

function byTurn(one: Pick<Refill, "turn">, other: Pick<Refill, "turn">): number {
  return one.turn - other.turn;
}
