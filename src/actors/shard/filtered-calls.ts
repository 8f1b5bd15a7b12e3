/**
 * Takes the calls of `resumeMany` and `deleteMany`, which apply only if the actor still matches their filter. The test
 * and the change are one step, so no event can come between them.
 */
import { refreshedRecord } from "../filters/current-fields.js";
import { dependenciesOf } from "../filters/definitions.js";
import { matches } from "../state/filter.js";
import type { ActorFilter } from "../state/state.js";
import { type Callee, takeCall, unavailable } from "./calls.js";
import { readStorage, type ShardContext } from "./context.js";
import { type ActorRecord, statusOf } from "./steps/record.js";
import { Revision } from "./steps/revision.js";
import type { Call } from "./steps/steps.js";

/** The caller gets false if the actor does not match. */
export function takeFilteredCall(context: ShardContext, callee: Callee, call: Call, filter: ActorFilter): void {
  const { stepper } = callee;
  // Loading the machine migrates the actor, which changes its version and time. So the stored record is tested first.
  let isMatch = recordMatches(context, stepper.head, filter);
  if (call.type !== "delete" || !isMatch) stepper.advance();
  else if (isDue(context, stepper.head as ActorRecord)) {
    stepper.advance();
    isMatch = recordMatches(context, stepper.head, filter);
  }
  if (!isMatch) return stepper.add({ input: call, done: () => void answerUnmatched(context, callee.id, call) });
  takeCall(context, callee, call);
  stepper.advance();
}

function recordMatches(context: ShardContext, stored: ActorRecord | null, filter: ActorFilter): boolean {
  if (stored === null) return false;
  const keys = dependenciesOf(filter);
  const record = keys.length === 0 || context.filterMarks.isCurrent(keys) ? stored : refreshedRecord(context, stored);
  const { version, states, tags, index, updatedAtMs } = record;
  return matches({ status: statusOf(record), version, states, tags, index, updatedAtMs }, filter);
}

/** Whether a timer, message or retry must be applied before the call. */
function isDue({ clock }: ShardContext, record: ActorRecord): boolean {
  return (Revision.nextWakeOf(record, null) ?? Infinity) <= clock.wallNow();
}

/** An earlier attempt of the same call may be the reason why the actor no longer matches. */
async function answerUnmatched(context: ShardContext, id: string, call: Call): Promise<void> {
  const keys = call.key === undefined ? [] : [{ id, key: call.key }];
  const loaded = await readStorage(context, () => context.store.load([], keys));
  if (loaded === null) call.reject(unavailable(context.kind.name, id, "its shard has ended", "notStarted"));
  else call.resolve(loaded.keys.length > 0);
}
