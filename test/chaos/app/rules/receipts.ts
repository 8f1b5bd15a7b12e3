/** The tasks that accounts enqueue, one for each event. Their type has slots of its own. */
import type { Span } from "../calm.js";
import { broken, type Finding, held, undecided, unfinished } from "../finding.js";
import { type Execution, type History, indexBy } from "../history.js";
import { RECEIPT_SLOTS, receiptOf } from "../records.js";
import { heldUpSpans } from "./held-up.js";

export function isReceipt({ start }: Execution): boolean {
  return start.work.startsWith(receiptOf(""));
}

/** Promise 1: each applied event has exactly one task, and no other event has any. */
export function* checkReceipts(history: History, events: readonly string[]): Iterable<Finding> {
  const situation = "an enqueued task";
  const expected = new Set(events.map(receiptOf));
  for (const { start } of history.executions.filter(isReceipt))
    if (!expected.has(start.work)) yield broken(situation, `${start.work} ran, but its step is not stored`, [start]);
  for (const work of expected) {
    const executions = history.executionsOf(work);
    const starts = executions.map(({ start }) => start);
    if (new Set(starts.map(({ id }) => id)).size > 1) yield broken(situation, `${work} was created twice`, starts);
    else if (executions.some(({ end }) => end?.outcome === "returned")) yield held(situation);
    else yield unfinished(situation, `no handler has finished ${work}`, starts);
  }
}

/** Promise 3: a replica runs no more receipts than their slots, and a receipt waits for no other slot. */
export function* checkOwnSlots(history: History, isolated: readonly Span[]): Iterable<Finding> {
  const receipts = history.executions.filter(isReceipt);
  // A handler that has lost its lease has lost its slot too.
  yield* checkLimit(receipts.filter(({ abort }) => abort === undefined));
  yield* checkStarts(history, [...isolated, ...receipts.map(({ span }) => span)]);
}

function* checkLimit(receipts: readonly Execution[]): Iterable<Finding> {
  const situation = "a type whose own slots are full";
  for (const { start } of receipts) {
    const running = receipts.filter(
      (each) => each.start.process === start.process && each.span[0] <= start.atMs && start.atMs < each.span[1],
    );
    if (running.length === RECEIPT_SLOTS) yield held(situation);
    if (running.length <= RECEIPT_SLOTS) continue;
    const starts = running.map((each) => each.start);
    yield broken(situation, `${start.process} ran ${running.length} receipts at once`, starts);
  }
}

function* checkStarts(history: History, busy: readonly Span[]): Iterable<Finding> {
  const situation = "a due task with slots of its own";
  const events = history.of("acknowledged").filter(({ work }) => work === "event");
  const heldUp = heldUpSpans(history, { taskType: "receipt" });
  for (const [id, acknowledged] of indexBy(events, (event) => event.id)) {
    const start = history.executionsOf(receiptOf(id))[0]?.start;
    if (start === undefined) continue;
    const waited: Span = [acknowledged.atMs, start.atMs];
    const idle = history.calm.longStretchIn(waited, busy);
    if (idle === undefined) yield held(situation);
    else if (history.calm.longStretchIn(waited, [...busy, ...heldUp]) === undefined) yield undecided(situation);
    else yield broken(situation, `${start.work} waited while its own slots were idle`, [acknowledged, start]);
  }
}
