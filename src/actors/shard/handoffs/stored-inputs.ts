/** Checks the inputs of the tasks and runs that a stored actor waits for against the schemas of a new machine. */
import { handoffOf } from "../../../../machines/actors/progress.js";
import { textOf } from "../../../base/mishaps.js";
import { validate } from "../../../tree/node/options/schema-issues.js";
import type { Effect } from "../../statechart/durable-logic.js";
import { AS_PLAIN_DATA, decodeSnapshot, unmark } from "../../statechart/snapshot-codec.js";
import type { Stored } from "../../statechart/stored-snapshot.js";
import { type HandoffType, handoffSpecOf } from "../../kind/handoff-logic.js";
import type { ActorRecord } from "../steps/record.js";

export interface RejectedInput {
  readonly type: HandoffType;
  readonly reason: string;
}

/** `effects` are those of the actor's activation with the new machine. */
export async function rejectedInputs(record: ActorRecord, effects: readonly Effect[]): Promise<RejectedInput[]> {
  const checks = effects.map(async (effect): Promise<RejectedInput[]> => {
    if (effect.type !== "start") return [];
    const { logic, serial } = effect.spec;
    const spec = handoffSpecOf(logic);
    const handoff = handoffOf(record, serial);
    if (spec === undefined || spec.type !== handoff?.type || spec.name !== handoff.name) return [];
    try {
      await validate(spec.input, storedInputOf(record, serial), (issues) => new Error(issues));
      return [];
    } catch (thrown) {
      const reason = `the input of the ${spec.type} ${spec.name}, for which it waits, does not match the schema: ${textOf(thrown)}`;
      return [{ type: spec.type, reason }];
    }
  });
  return (await Promise.all(checks)).flat();
}

/** Reads the snapshot as it is stored, because `migrate` does not change a task or run that exists. */
function storedInputOf({ snapshot, invocations }: ActorRecord, serial: number): unknown {
  const { root, isMarked } = decodeSnapshot(snapshot, "caller");
  let stored: Stored | undefined = root;
  for (const id of invocations.find((each) => each.serial === serial)?.path ?? [])
    stored = stored?.children?.[id]?.snapshot as Stored | undefined;
  const input = (stored as { readonly input?: unknown } | undefined)?.input;
  return isMarked ? unmark(input, AS_PLAIN_DATA) : input;
}
