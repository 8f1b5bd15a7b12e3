/** Promise 9: settings and schedules are those of the running replica that started last, whichever is the root. */
import { CALM_MS } from "../calm.js";
import { broken, type Finding, held, undecided } from "../finding.js";
import type { History, Process } from "../history.js";
import type { RecordOf } from "../records.js";

type Look = RecordOf<"sawLimit" | "sawSchedule">;

export function* anyRoot(history: History): Iterable<Finding> {
  for (const look of [...history.of("sawLimit"), ...history.of("sawSchedule")]) {
    const situation =
      look.type === "sawLimit" ? "a setting after replicas differed" : "a schedule after replicas differed";
    const started = history.processes.filter(({ readyMs }) => readyMs < look.calledMs);
    const winner = started.findLast(({ release, goneMs }) => release !== null && goneMs > look.atMs);
    if (winner === undefined || new Set(started.map(({ release }) => release?.everyMs)).size < 2) continue;
    const allowed = look.type === "sawLimit" ? [winner.release?.valueBytesMax] : intervalsAt(history, look, winner);
    const seen = look.type === "sawLimit" ? look.valueBytesMax : look.everyMs;
    const root = history.of("logged").findLast(({ event, atMs }) => event === "app.leading" && atMs < look.atMs);
    const what = `${look.process} saw ${seen}, but ${winner.id} started last, and ${allowed.map(String).join(" or ")} applies`;
    if (!history.calm.covers([look.calledMs - CALM_MS / 2, look.atMs])) yield undecided(situation);
    else yield allowed.includes(seen) ? held(situation) : broken(situation, what, [winner.spawned, root, look]);
  }
}

/** The operator's `declare` or `remove` stands until the next start. Null stands for no schedule. */
function intervalsAt(history: History, look: Look, winner: Process): (number | null | undefined)[] {
  const starts = history.processes.filter(({ spawned }) => spawned.atMs < look.atMs);
  const lastWorker = starts.findLast(({ release }) => release !== null) as Process;
  let allowed: (number | null | undefined)[] = [winner.release?.everyMs];
  for (const { action, target, atMs } of history.of("operating")) {
    if (atMs > look.atMs || (action !== "declareSchedule" && action !== "removeSchedule")) continue;
    const endMs = history
      .of("operated")
      .find((each) => each.action === action && each.atMs > atMs && each.calledMs <= atMs)?.atMs;
    if (endMs !== undefined && endMs < lastWorker.spawned.atMs) continue;
    const stands = endMs !== undefined && endMs < look.calledMs && starts.every(({ readyMs }) => readyMs < atMs);
    const value = action === "declareSchedule" ? Number(target) : null;
    allowed = stands ? [value] : [...allowed, value];
  }
  return allowed;
}
