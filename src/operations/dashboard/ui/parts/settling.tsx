/** Buttons that settle a problem which no retry can fix. */
import type { Read } from "../../../observe/model.js";
import { ActionButton, Field, jsonOf } from "./action.js";

export function DeleteTask({ of: { id, state } }: { of: Pick<Read<"task">, "id" | "state"> }) {
  if (state !== "dead") return null;
  return (
    <ActionButton name="task.delete" label="Delete" target={`task ${id}`} params={{ id }}>
      <p>The task is deleted for good, with its input and its failures. Its id and idempotency key are free again.</p>
    </ActionButton>
  );
}

export function DeleteRun({ of: { id, status, undo } }: { of: Pick<Read<"run">, "id" | "status" | "undo"> }) {
  if (status !== "failed" && undo !== "uncertain" && undo !== "failed") return null;
  return (
    <ActionButton name="run.delete" label="Delete" target={`run ${id}`} params={{ id }}>
      <p>The run is deleted for good, with its history. No step runs again, and none is undone.</p>
    </ActionButton>
  );
}

export function SettleStep({ id, step }: { id: string; step: NonNullable<Read<"run">["selected"]> }) {
  if (step.settlements.length === 0) return null;
  const params = (form: FormData) => ({
    id,
    step: step.id,
    status: form.get("status") as (typeof step.settlements)[number],
    result: jsonOf(form, "result"),
  });
  return (
    <ActionButton name="run.settle" label="Settle" target={`step ${step.id} of run ${id}`} params={params}>
      <p>The step ends with this status without running again, and the run goes on from there.</p>
      <Field label="Status">
        <select name="status">
          {step.settlements.map((status) => (
            <option key={status}>{status}</option>
          ))}
        </select>
      </Field>
      <Field label="Result of a completed step, as JSON (optional)">
        <textarea name="result" rows={3} spellcheck={false} />
      </Field>
    </ActionButton>
  );
}

type Group = Pick<Read<"group">, "name" | "state" | "hasFailedMerge" | "keptFiles">;

export function SettleGroup({ of: { name: id, state, hasFailedMerge, keptFiles } }: { of: Group }) {
  if (state !== "failed") return null;
  const retry = (form: FormData) => ({ id, lastWins: form.has("lastWins") });
  const removal = (form: FormData) => ({ id, yes: form.has("yes") });
  return (
    <>
      {hasFailedMerge && (
        <ActionButton name="group.retryMerge" label="Retry merge" target={`of group ${id}`} params={retry}>
          <p>The files are merged again. Streams that have returned do not run again.</p>
          <label class="row">
            <input type="checkbox" name="lastWins" />
            In a conflict, take the file of the stream that returned last, also over edits in the target
          </label>
        </ActionButton>
      )}
      <ActionButton name="group.remove" label="Remove" target={`group ${id}`} params={removal}>
        <p>The group is removed for good, with its results and shared state. Its name is free again.</p>
        {keptFiles && (
          <label class="row">
            <input type="checkbox" name="yes" required />
            Delete its unmerged files in {keptFiles.folder}
          </label>
        )}
      </ActionButton>
    </>
  );
}
