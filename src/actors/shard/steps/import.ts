/** The first step of an imported actor. It restores the snapshot as an activation does, and so takes no transition. */
import { ActorError } from "../../../base/errors.js";
import { shortened, textOf } from "../../../base/mishaps.js";
import type { DurableActor, StepResult } from "../../statechart/durable-actor.js";
import { completeImported } from "../../statechart/imported-snapshot.js";
import { withInvokeOptions } from "../../statechart/invoke-options.js";
import { ownMisfitOf } from "../../statechart/listed-actors.js";
import { encodePersisted, InvalidSnapshot } from "../../statechart/persisted-snapshot.js";
import { decodeSnapshot } from "../../statechart/snapshot-codec.js";
import { StepFailure } from "../../statechart/step-failure.js";
import { upgradeFindings } from "../../statechart/upgrade-findings.js";
import { newActor, type Surroundings } from "../residents/activation.js";

/** Runs in the caller's process. @throws ActorError */
export function encodeImport(kind: string, id: string, persisted: unknown): Uint8Array {
  try {
    return encodePersisted(id, persisted);
  } catch (thrown) {
    if (!(thrown instanceof StepFailure)) throw invalidSnapshot(kind, id, thrown);
    throw new ActorError({ code: "ACTOR_NOT_STORABLE", kind, id, reason: shortened(thrown.message) });
  }
}

/** Restores the result of `encodeImport` into a new actor. @throws ActorError */
export function restoreImport(
  around: Surroundings,
  id: string,
  actor: DurableActor,
  bytes: Uint8Array,
  nowMs: number,
): StepResult {
  const { machine, name } = around.kind;
  try {
    const decoded = decodeSnapshot(bytes);
    const completed = completeImported(machine, decoded.root, nowMs);
    const misfit = ownMisfitOf(machine, completed);
    if (misfit !== null) throw new InvalidSnapshot(misfit);
    const root = withInvokeOptions(machine, completed, true, actor.listedActors());
    const starts = actor.restore({ ...decoded, root });
    const saved = actor.save();
    if (!saved.isDone) assertNotStuck(around, newActor(around, id, actor.name), saved.bytes);
    return { ...saved, effects: [...starts, ...saved.effects] };
  } catch (thrown) {
    throw invalidSnapshot(name, id, thrown);
  }
}

/** The check takes trial steps, so it needs an actor of its own. */
function assertNotStuck({ kind }: Surroundings, trial: DurableActor, bytes: Uint8Array): void {
  trial.restore(decodeSnapshot(bytes), bytes);
  const findings = upgradeFindings(kind.machine, trial, decodeSnapshot(bytes).root);
  const stuck = findings.find(({ severity }) => severity === "stuck");
  if (stuck !== undefined) throw new InvalidSnapshot(`the actor would be stuck: ${stuck.reason}`);
}

function invalidSnapshot(kind: string, id: string, thrown: unknown): ActorError {
  const reason = shortened(`the snapshot cannot be imported: ${textOf(thrown)}`);
  return new ActorError({ code: "ACTOR_INVALID_SNAPSHOT", kind, id, reason });
}
