/**
 * The promises of rooms that journals can show: a broadcast arrives at most once and in order, a member that misses one
 * gets a gap, a gap has a reason, and presence is true at once within a replica and soon in the others.
 */
import { CALM_MS } from "../calm.js";
import { groupBy } from "../check.js";
import { broken, type Finding, held, undecided } from "../finding.js";
import { type History, indexBy } from "../history.js";
import type { RecordOf } from "../records.js";

export interface Member {
  readonly joined: RecordOf<"roomJoined">;
  /** It was a member at least until `leavingMs`, and at most until `leftMs`. */
  readonly leavingMs: number;
  readonly leftMs: number;
  readonly received: readonly RecordOf<"roomReceived">[];
  readonly gaps: readonly RecordOf<"roomGap">[];
}

export function* rooms(history: History): Iterable<Finding> {
  for (const member of membersOf(history)) {
    yield* inOrder(member);
    yield* reachedOrGap(history, member);
    yield* gapsHaveReasons(history, member);
    for (const read of history.of("roomRead")) yield* listedTruly(history, member, read);
  }
}

export function membersOf(history: History): Member[] {
  const leavings = indexBy(history.of("roomLeaving"), ({ guest }) => guest);
  const leaves = indexBy(history.of("roomLeft"), ({ guest }) => guest);
  const received = groupBy(history.of("roomReceived"), ({ guest }) => guest);
  const gaps = groupBy(history.of("roomGap"), ({ guest }) => guest);
  return history.of("roomJoined").map((joined) => {
    const { guest, process } = joined;
    const { stoppingMs = Infinity, goneMs = Infinity } = history.processes.find(({ id }) => id === process) ?? {};
    return {
      joined,
      leavingMs: Math.min(leavings.get(guest)?.atMs ?? history.endMs, stoppingMs, goneMs),
      leftMs: leaves.get(guest)?.atMs ?? goneMs,
      received: received.get(guest) ?? [],
      gaps: gaps.get(guest) ?? [],
    };
  });
}

function* inOrder({ received, leftMs }: Member): Iterable<Finding> {
  const situation = "a broadcast to a member";
  const latest = new Map<string, RecordOf<"roomReceived">>();
  for (const record of received) {
    const name = `the broadcast ${record.from}/${record.number}`;
    const before = latest.get(record.from);
    latest.set(record.from, record);
    if (record.number <= (before?.number ?? 0))
      yield broken(situation, `${name} was repeated or overtaken`, [before, record]);
    else if (record.atMs > leftMs) yield broken(situation, `${name} reached a guest that had left`, [record]);
    else yield held(situation);
  }
}

function* reachedOrGap(history: History, { joined, leavingMs, received, gaps }: Member): Iterable<Finding> {
  const situation = "a broadcast that a member missed";
  const { calm } = history;
  const arrived = new Set(received.map(({ from, number }) => `${from}/${number}`));
  for (const broadcast of history.of("roomBroadcast")) {
    const { process: sender, number, calledMs, atMs } = broadcast;
    if (calledMs <= joined.atMs || atMs >= leavingMs || arrived.has(`${sender}/${number}`)) continue;
    const later = received.find((each) => each.from === sender && each.number > number);
    const calmMs = calm.longStretchIn([atMs, leavingMs])?.[0] ?? Infinity;
    const dueMs = Math.min(later?.atMs ?? Infinity, calmMs + CALM_MS);
    // No process can know of a broadcast whose sender was out of reach from then until its end.
    const hasEnded = history.processes.some(({ id, goneMs }) => id === sender && goneMs < dueMs);
    const isUntraceable = later === undefined && hasEnded && !calm.covers([calledMs, atMs]);
    const what = `${joined.guest} missed ${sender}/${number} without a gap`;
    if (gaps.some((gap) => calledMs <= gap.atMs && gap.atMs <= dueMs)) yield held(situation);
    else if (dueMs === Infinity || isUntraceable) yield undecided(situation);
    else yield broken(situation, what, [joined, broadcast, later]);
  }
}

function* gapsHaveReasons({ calm }: History, { gaps }: Member): Iterable<Finding> {
  const situation = "a gap";
  for (const gap of gaps) {
    const isCalm = calm.covers([gap.atMs - CALM_MS, gap.atMs]);
    yield isCalm ? broken(situation, `${gap.guest} got a gap for no reason`, [gap]) : held(situation);
  }
}

function* listedTruly({ calm }: History, member: Member, read: RecordOf<"roomRead">): Iterable<Finding> {
  const situation = "the presence of a member";
  const { joined, leavingMs, leftMs } = member;
  const isLocal = joined.process === read.process;
  const knownMs = isLocal ? read.calledMs : read.calledMs - CALM_MS;
  if (!isLocal && !calm.covers([knownMs, read.atMs])) return;
  const times = read.guests.filter((guest) => guest === joined.guest).length;
  if (leftMs < knownMs && times > 0) yield broken(situation, `${joined.guest} is still listed`, [joined, read]);
  if (joined.atMs >= knownMs || leavingMs <= read.atMs) return;
  yield times === 1 ? held(situation) : broken(situation, `${joined.guest} is not listed once`, [joined, read]);
}
