/** Promise 5: once a `create` has resolved or committed, a later one with its id or key finds that task. */
import { groupBy } from "../check.js";
import { broken, type Finding, held, undecided } from "../finding.js";
import type { History, Task } from "../history.js";

export function* firstWriterKeepsId(history: History): Iterable<Finding> {
  for (const [id, calls] of groupBy(history.tasks, ({ sharedId }) => sharedId)) {
    const first = calls.find(({ accepted }) => accepted !== undefined);
    if (id === undefined || first === undefined) continue;
    for (const later of calls.filter(({ creating }) => creating.atMs > first.storedIn[1]))
      if (later.accepted !== undefined) yield checkCall(history, calls, first, later);
  }
}

function checkCall({ plan }: History, calls: readonly Task[], first: Task, later: Task): Finding {
  const situation = `a repeated id after ${first.inTransaction === true ? "a commit" : "a create"}`;
  const start = later.executions[0]?.start;
  const isNew = later.inTransaction !== true && later.created?.isNew === true;
  if (start === undefined && !isNew) return held(situation);
  const earlier = calls.filter((each) => each.creating.atMs < later.creating.atMs);
  const endsMs = earlier.map(({ isCancelled, creating, executions }) =>
    isCancelled ? creating.atMs : (executions[0]?.span[0] ?? Infinity),
  );
  const readByMs = later.inTransaction === true ? (start?.atMs ?? Infinity) : later.storedIn[1];
  if (readByMs > Math.min(...endsMs) + plan.tasks.endedMs) return undecided(situation);
  const what = `${later.work} took the id ${first.sharedId} from ${first.work}`;
  return broken(situation, what, [first.creating, first.accepted, later.creating, later.created, start]);
}
