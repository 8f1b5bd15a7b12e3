/** Buttons that act on more than one id: bulk retry and cancel, pausing a task type, and sending a signal. */
import { ActionButton, Field, jsonOf } from "./action.js";
import { Matches } from "./matches.js";

type Filter = Readonly<Record<string, string | undefined>>;

const RETRYABLE_STATES = new Set(["dead", "cancelled", "expired"]);

const MEANINGS = {
  "task.retryMany":
    "Every matching task is queued again, with its attempts reset. A task that its actor or workflow step no longer waits for is skipped.",
  "task.cancelMany": "Every matching task that has not ended is cancelled, and its handler is aborted.",
  "run.retryMany":
    "Every matching run repeats its failed steps, and any steps that were undone. Child runs are retried through their parents. A run that its actor no longer waits for is skipped.",
  "run.cancelMany": "Every matching run that has not ended is cancelled for good, and its undo steps run.",
};

const COUNTS = {
  "task.retryMany": "retryableTasks",
  "task.cancelMany": "cancellableTasks",
  "run.retryMany": "retryableRuns",
  "run.cancelMany": "cancellableRuns",
} as const;

/** Acts on every task or run that matches the list's filter, on all of its pages. */
function Bulk({ kind, isRetry, filter }: { kind: "task" | "run"; isRetry: boolean; filter: Filter }) {
  const given = Object.entries(filter).flatMap(([name, value]) => (value ? [`${name} ${value}`] : []));
  if (given.length === 0) return null;
  const name = `${kind}.${isRetry ? "retryMany" : "cancelMany"}` as const;
  const target = `${kind}s with ${given.join(", ")}`;
  const params = (form: FormData) => ({ ...filter, ...(form.has("keepKeys") && { keepKeys: true }) });
  const preview = <Matches reading={COUNTS[name]} params={filter} verb={isRetry ? "retry" : "cancel"} noun={kind} />;
  const label = isRetry ? "Retry all" : "Cancel all";
  return (
    <ActionButton name={name} label={label} target={target} params={params} preview={preview}>
      <p>{MEANINGS[name]}</p>
      {name === "run.retryMany" && (
        <label class="row">
          <input type="checkbox" name="keepKeys" />
          Keep the idempotency keys of steps whose effect may stand
        </label>
      )}
    </ActionButton>
  );
}

export function BulkTasks({ filter }: { filter: Filter }) {
  const { state = "" } = filter;
  return state === "completed" ? null : <Bulk kind="task" isRetry={RETRYABLE_STATES.has(state)} filter={filter} />;
}

export function BulkRuns({ filter }: { filter: Filter }) {
  const { status = "running" } = filter;
  if (!["failed", "pending", "running", "paused"].includes(status)) return null;
  return <Bulk kind="run" isRetry={status === "failed"} filter={filter} />;
}

export function PauseType({ type, isPaused }: { type: string; isPaused: boolean }) {
  return (
    <ActionButton
      name={isPaused ? "task.resumeType" : "task.pauseType"}
      label={isPaused ? "Resume" : "Pause"}
      target={`task type ${type}`}
      params={{ type }}
    >
      <p>
        {isPaused
          ? "Workers get tasks of this type again."
          : "No task of this type starts until you resume it. Running tasks finish, and new ones are still accepted."}
      </p>
    </ActionButton>
  );
}

/** With `step`, the signal goes to that step alone, such as one element of a mapped step. */
export function SendSignal({ id, step, signals }: { id: string; step?: string; signals: readonly string[] }) {
  if (signals.length === 0) return null;
  const params = (form: FormData) => {
    const value = jsonOf(form, "value") ?? null;
    return { id, step, name: form.get("name") as string, value };
  };
  return (
    <ActionButton
      name="run.signal"
      label="Send signal"
      target={`to ${step ? `step ${step} of ` : ""}run ${id}`}
      params={params}
    >
      <Field label="Signal">
        <select name="name">
          {signals.map((name) => (
            <option key={name} value={name}>
              {name}
            </option>
          ))}
        </select>
      </Field>
      <Field label="Value, as JSON (optional)">
        <textarea name="value" rows={3} spellcheck={false} />
      </Field>
    </ActionButton>
  );
}
