/**
 * Promise 15: a majority serves while a network fault lasts, and every replica serves after it has healed. At both times,
 * a replica that cannot serve is not ready and says why.
 */
import { lengthOf } from "../calm.js";
import { type Cut, cutsIn, during, roundsIn, splitAt, waitsIn } from "../cuts.js";
import { broken, type Finding, held } from "../finding.js";
import type { History } from "../history.js";

/** The majority must serve again within so many `failoverMs` of a cut, and every replica within as many of a heal. */
export const RECOVERY_FAILOVERS = 3;
/** A replica has so many `failoverMs` to notice that it cannot serve. */
const NOTICE_FAILOVERS = 2;

export function* majorityServes(history: History): Iterable<Finding> {
  for (const cut of cutsIn(history)) {
    for (const replica of cut.start.majority)
      yield servesAgain(history, cut, replica, `the majority during ${cut.what}`);
    for (const { id } of history.processes) {
      if (!isReportedOutage(history, cut))
        yield* isNotReady(history, cut, id, `a replica that cannot serve during ${cut.what}`);
      yield* recovers(history, cut, id);
    }
  }
  // No fault destroys more than one copy.
  for (const logged of history.of("logged").filter(({ code }) => code === "LOG_RECORDS_LOST"))
    yield broken("the log after a fault", `${logged.process} reported lost records`, [logged]);
}

/** The promise's one exception: replicas on NATS stay ready while none reaches the database, and the root warns. */
function isReportedOutage(history: History, { what, span }: Cut): boolean {
  if (history.plan.hosts !== "nats" || what !== "cutDatabase") return false;
  return history.of("logged").some(({ event, atMs }) => event === "app.paused" && span[0] < atMs && atMs < span[1]);
}

/** Judges the time from the heal to the next fault, as far as the replica's load ran. */
function* recovers(history: History, cut: Cut, replica: string): Iterable<Finding> {
  const healedMs = cut.span[1];
  const nextMs = history.of("fault").find(({ atMs }) => atMs > healedMs)?.atMs ?? history.endMs;
  const reports = during([healedMs, nextMs], history.of("health"), replica);
  const [first, last] = [reports[0], reports.at(-1)];
  if (first === undefined || last === undefined) return;
  const healed: Cut = { ...cut, span: [first.atMs, last.atMs] };
  yield servesAgain(history, healed, replica, `a replica after ${cut.what}`);
  yield* isNotReady(history, healed, replica, `a replica that cannot serve after ${cut.what}`);
}

/** A replica may serve at first and stop later, so any long wait that reaches beyond the deadline counts. */
function servesAgain(history: History, cut: Cut, replica: string, situation: string): Finding {
  const { failoverMs } = history.plan;
  const deadlineMs = cut.span[0] + RECOVERY_FAILOVERS * failoverMs;
  const outage = waitsIn(history, cut, replica).find((wait) => wait[1] > deadlineMs && lengthOf(wait) > failoverMs);
  if (outage === undefined) return held(situation);
  const failed = roundsIn(history, cut, replica).findLast(({ atMs }) => atMs < outage[1]);
  return broken(situation, `${replica} did not serve again in time`, [cut.start, failed]);
}

function* isNotReady(history: History, cut: Cut, replica: string, situation: string): Iterable<Finding> {
  const rounds = roundsIn(history, cut, replica);
  const served = rounds.filter(({ servesSome }) => servesSome);
  for (const outage of splitAt(cut.span, served)) {
    // The service may have returned at any time after the last failed round began.
    const failed = during(outage, rounds, replica).findLast(({ servesSome }) => !servesSome);
    const noticedMs = outage[0] + NOTICE_FAILOVERS * history.plan.failoverMs;
    const reports = during([noticedMs, failed?.calledMs ?? outage[1]], history.of("health"), replica);
    if (reports.length === 0) continue;
    const wrong = reports.find(({ ready, why }) => ready || why === "");
    if (wrong === undefined) yield held(situation);
    else
      yield broken(situation, `${replica} ${wrong.ready ? "was ready" : "gave no reason"}`, [cut.start, wrong, failed]);
  }
}
