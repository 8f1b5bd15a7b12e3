/** A stored checkpoint never runs again, all attempts see one value, no wake is slept through, and no checkpoint is left. */
import { groupBy } from "../check.js";
import { broken, type Finding, held, undecided, unfinished } from "../finding.js";
import { type History, indexBy } from "../history.js";
import { type AppRecord, type RecordOf, recordsOf, type Stored } from "../records.js";

type Use = RecordOf<"checkpointRan" | "checkpointResolved">;

export function* checkpoints({ records, stored, restore }: History): Iterable<Finding> {
  yield* checkValues(records);
  yield* checkEnds(records, stored);
  if (restore === null) return;
  const saved = recordsOf(records, "checkpointResolved").filter(({ atMs }) => atMs < restore.backup[0]);
  const returned = recordsOf(records, "surveyReturned").filter(({ atMs }) => atMs < restore.backup[1]);
  const firstSaved = indexBy(saved, keyOf).values();
  yield* checkValues([...firstSaved, ...returned, ...restore.records]);
  yield* checkEnds(restore.records, restore.stored);
}

function keyOf({ id, name }: Use): string {
  return `${name} of ${id}`;
}

function* checkValues(records: readonly AppRecord[]): Iterable<Finding> {
  const runs = groupBy(recordsOf(records, "checkpointRan"), keyOf);
  const returns = indexBy(recordsOf(records, "surveyReturned"), ({ id }) => id);
  const firstUses = indexBy(recordsOf(records, "checkpointResolved"), ({ value }) => value);
  // Once an attempt has returned, the task's completion may remove the checkpoints beneath another attempt.
  const report = (situation: string, what: string, first: Use, later: Use): Finding =>
    later.atMs > (returns.get(later.id)?.atMs ?? Infinity)
      ? undecided(situation)
      : broken(situation, what, [first, later]);
  for (const [key, [first, ...others]] of groupBy(recordsOf(records, "checkpointResolved"), keyOf)) {
    if (first === undefined) continue;
    // An attempt reads once, so it need not know what was stored after its start.
    const again = runs.get(key)?.find(({ sinceMs }) => sinceMs > first.atMs);
    if (again !== undefined)
      yield report("a stored checkpoint", `the stored checkpoint ${key} ran again`, first, again);
    else if (others.length > 0) yield held("a stored checkpoint");
    for (const other of others) {
      const what = `attempts saw two values of the checkpoint ${key}`;
      // A removal explains only a new value, and never that of another checkpoint.
      const isOfAnother = firstUses.get(other.value)?.name !== other.name;
      if (other.value === first.value) yield held("a checkpoint's value");
      else if (isOfAnother) yield broken("a checkpoint's value", what, [first, other]);
      else yield report("a checkpoint's value", what, first, other);
    }
  }
}

function* checkEnds(records: readonly AppRecord[], stored: Stored | undefined): Iterable<Finding> {
  if (stored?.surveys === undefined) return;
  const { tasks, withCheckpoints } = stored.surveys;
  for (const woken of recordsOf(records, "surveyWoken")) {
    const { id } = woken;
    const task = tasks[id];
    if (task !== undefined && task.state !== "completed") {
      yield unfinished("a wake", `${id} was woken, but is ${task.state}: ${task.explanation}`, [woken]);
      continue;
    }
    yield held("a wake");
    const situation = "the checkpoints of an ended task";
    yield withCheckpoints.includes(id) ? unfinished(situation, `${id} has left checkpoints behind`) : held(situation);
  }
}
