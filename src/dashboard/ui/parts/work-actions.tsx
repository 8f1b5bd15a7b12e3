/** Buttons that act on more than one id: bulk retry and cancel, pausing a task type, and sending a signal. */
import { ActionButton, Field, jsonOf, ReasonField, reasonOf } from "./action.js";

type Filter = Readonly<Record<string, string | undefined>>;

const RETRYABLE_STATES = new Set(["dead", "cancelled", "expired"]);

function filterText(filter: Filter): string {
  const parts = Object.entries(filter).flatMap(([name, value]) => (value ? [`${name} ${value}`] : []));
  return parts.join(", ");
}

/** Acts on every task that matches the list's filter, on all of its pages. */
export function BulkTasks({ filter }: { filter: Filter }) {
  const { state = "" } = filter;
  if (filterText(filter) === "" || state === "completed") return null;
  const isRetry = RETRYABLE_STATES.has(state);
  return (
    <ActionButton
      name={isRetry ? "task.retryMany" : "task.cancelMany"}
      label={isRetry ? "Retry all" : "Cancel all"}
      target={`tasks with ${filterText(filter)}`}
      params={(form) => ({ ...filter, ...reasonOf(form) })}
    >
      <p>
        {isRetry
          ? "Every matching task is queued again, with its attempts reset. A task that its actor or workflow step no longer waits for is skipped."
          : "Every matching task that has not ended is cancelled, and its handler is aborted."}{" "}
        This includes tasks on other pages of the list.
      </p>
      <ReasonField />
    </ActionButton>
  );
}

export function BulkRuns({ filter }: { filter: Filter }) {
  const { status = "running" } = filter;
  if (filterText(filter) === "" || !["failed", "pending", "running", "paused"].includes(status)) return null;
  const isRetry = status === "failed";
  return (
    <ActionButton
      name={isRetry ? "run.retryMany" : "run.cancelMany"}
      label={isRetry ? "Retry all" : "Cancel all"}
      target={`runs with ${filterText(filter)}`}
      params={(form) => ({ ...filter, ...reasonOf(form) })}
    >
      <p>
        {isRetry
          ? "Every matching run repeats its failed steps, and any steps that were undone. Child runs are retried through their parents. A run that its actor no longer waits for is skipped."
          : "Every matching run that has not ended is cancelled for good, and its undo steps run."}{" "}
        This includes runs on other pages of the list.
      </p>
      <ReasonField />
    </ActionButton>
  );
}

export function PauseType({ type, isPaused }: { type: string; isPaused: boolean }) {
  return (
    <ActionButton
      name={isPaused ? "task.resumeType" : "task.pauseType"}
      label={isPaused ? "Resume" : "Pause"}
      target={`task type ${type}`}
      params={(form) => ({ type, ...reasonOf(form) })}
    >
      <p>
        {isPaused
          ? "Workers get tasks of this type again."
          : "No task of this type starts until you resume it. Running tasks finish, and new ones are still accepted."}
      </p>
      <ReasonField />
    </ActionButton>
  );
}

/** With `step`, the signal goes to that step alone, such as one element of a mapped step. */
export function SendSignal({ id, step, signals }: { id: string; step?: string; signals: readonly string[] }) {
  if (signals.length === 0) return null;
  const params = (form: FormData) => {
    const value = jsonOf(form, "value") ?? null;
    return { id, step, name: form.get("name") as string, value, ...reasonOf(form) };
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
      <ReasonField />
    </ActionButton>
  );
}
