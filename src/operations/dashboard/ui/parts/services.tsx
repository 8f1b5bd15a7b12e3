/** What the screens of the services share. */
import type { ComponentChildren } from "preact";
import type { ActionName } from "../../../observe/model.js";
import type { Payload, ShownError } from "../../../observe/payloads.js";
import { countsText, type Owned, toneOfState } from "../../../observe/words.js";
import { useReading } from "../api.js";
import { duration } from "../format.js";
import { nowMs } from "../clock.js";
import { href } from "../router.js";
import { ActionButton } from "./action.js";
import { Badge, Card, Facts, type Parent, Time } from "./layout.js";
import { titled } from "./node-state.js";
import { Loaded, type LoadedProps, PayloadView } from "./reading.js";

const HOSTING = `import { hosting } from "fractal-tree/services";

createNode({ path, transport, ...hosting(memoryLog()) });`;

/** As `Loaded`, and says what to do about a tree without services. */
export function Hosted<Value>({ live, hint, children }: LoadedProps<Value> & { hint?: string }) {
  if (live.failure?.code !== "NOT_HOSTED") return <Loaded live={live}>{children}</Loaded>;
  return (
    <Card title="This tree hosts no services">
      <div class="stack padded">
        <p>
          Locks, tasks, schedules, workstreams and workflows need a root that hosts them. Run{" "}
          <code>fractal-tree serve</code>, or give your own root a log:
        </p>
        <pre>{HOSTING}</pre>
        {hint && <p>{hint}</p>}
      </div>
    </Card>
  );
}

export function wordsOf(state: string): string {
  return titled(state.replace(/_|(?=[A-Z])/, " "));
}

export function State({ of }: { of: string }) {
  return <Badge tone={toneOfState(of)}>{wordsOf(of)}</Badge>;
}

/** How far a run's compensation is; nothing if it has none. */
export function UndoState({ of }: { of: string | undefined }) {
  return of === undefined ? null : <Badge tone={toneOfState(of)}>Undo {of}</Badge>;
}

/** A longer name may wrap, so that no table needs more than the width of the screen. */
const SHORT_NAME_MAX = 14;

/** A name that a user chose, of any length. With `screen` it links to what it names, and with `link` to that. */
export function Name({ of, screen, link }: { of: string | null | undefined; screen?: string; link?: string }) {
  if (!of) return <span class="muted">–</span>;
  const target = screen ? href(screen, of) : link;
  return (
    <bdi class={of.length > SHORT_NAME_MAX ? "named long" : "named"} title={of}>
      {target ? <a href={target}>{of}</a> : of}
    </bdi>
  );
}

/** The durable actor or workflow step that has started a task or run, and whether it still waits for the result. */
export function Owner({ of: { actor, isAwaited, status } }: { of: Owned & { readonly status?: string } }) {
  if (actor === undefined && isAwaited === undefined) return <span class="muted">–</span>;
  return (
    <span class="row">
      {actor ? <ActorLink of={actor} /> : "Workflow step"}
      {isAwaited !== undefined && status !== "completed" && (
        <Badge tone={isAwaited ? "warning" : "plain"}>{isAwaited ? "Waits" : "No longer waits"}</Badge>
      )}
    </span>
  );
}

export function ActorLink({ of: { kind, id } }: { of: { readonly kind: string; readonly id: string } }) {
  return <Name of={kind && `${kind} ${id}`} link={href("actor", id, { kind })} />;
}

/** A sentence in a table. */
export function Prose({ children }: Parent) {
  return <div class="prose">{children}</div>;
}

/** How long ago. */
export function age(sinceMs: number) {
  return <time title={new Date(sinceMs).toJSON()}>{duration(nowMs() - sinceMs)}</time>;
}

/** A time with its distance from now. */
export function Deadline({ atMs }: { atMs: number }) {
  const leftMs = atMs - nowMs();
  return (
    <span>
      <Time atMs={atMs} />{" "}
      <span class="muted">({leftMs < 0 ? `${duration(-leftMs)} ago` : `in ${duration(leftMs)}`})</span>
    </span>
  );
}

/** The first few of many, and how many more there are. */
export function Chips({ of, total = of.length }: { of: readonly ComponentChildren[]; total?: number }) {
  const shown = of.slice(0, 6);
  return (
    <span class="chips">
      {shown.map((each, place) => (
        <span key={place} class="chip">
          {each}
        </span>
      ))}
      {total > shown.length && <span class="muted">and {total - shown.length} more</span>}
      {total === 0 && <span class="muted">–</span>}
    </span>
  );
}

/** One bar, divided by how many are in each state. */
export function Shares({
  counts,
  label = countsText(counts),
}: {
  counts: Readonly<Record<string, number>>;
  label?: string;
}) {
  return (
    <span class="shares" role="img" aria-label={label || "none"} title={label}>
      {Object.entries(counts).map(
        ([state, count]) =>
          count > 0 && <i key={state} class={toneOfState(state)} style={{ flexGrow: String(count) }} />,
      )}
    </span>
  );
}

/** So many of a whole, in the colour of a state. */
export function Meter({ value, max, state }: { value: number; max: number; state: string }) {
  const label = `${value} of ${max}`;
  return (
    <span class="gauge">
      <Shares counts={{ [state]: value, rest: max - value }} label={label} />
      <span aria-hidden="true">{label}</span>
    </span>
  );
}

/** The button's label and the dialog's explanation, for each action that takes one id. */
const ACTIONS = {
  "task.retry": ["Retry", "The task is queued again, with its attempts reset."],
  "task.run": ["Run now", "The task is due at once. Its limits still apply, and it keeps its attempts."],
  "task.cancel": ["Cancel", "The task ends, and its handler is aborted if it is running. You can retry it later."],
  "group.cancel": ["Cancel", "All its streams are aborted. Work that is already merged stays. This cannot be undone."],
  "run.hold": ["Hold", "No new step starts until you release it. Running attempts and timeouts continue."],
  "run.release": ["Release", "The steps that are ready start."],
  "run.retry": [
    "Retry",
    "The selected step, or else each failed step, runs again with the steps that depend on it. So do steps that were undone. Other steps keep their results.",
  ],
  "run.retryUndo": [
    "Retry undo",
    "The failed undo step runs again with the same idempotency key, followed by the remaining undo steps.",
  ],
  "run.cancel": ["Cancel", "It is cancelled for good, with all steps that depend on it. Running attempts may finish."],
  "schedule.pause": [
    "Pause",
    "No tick fires until you resume the schedule. Tasks and runs that have started continue.",
  ],
  "schedule.resume": ["Resume", "The schedule continues with its next tick. Ticks during the pause do not fire."],
  "schedule.run": [
    "Run now",
    "One extra task or run starts, even if the schedule is paused or an earlier one is still running.",
  ],
} as const satisfies Partial<Record<ActionName, readonly [label: string, meaning: string]>>;

type ServiceAction = keyof typeof ACTIONS;

export function Actions({
  of,
  id,
  step,
  isAwaited,
  children,
}: Parent & Pick<Owned, "isAwaited"> & { of: readonly ServiceAction[]; id: string; step?: string }) {
  const params = (form: FormData) => ({
    id,
    ...(step && { step }),
    ...(form.has("checked") && { step: form.get("checked") as string }),
    ...(form.has("force") && { force: true }),
    ...(form.has("keepKeys") && { keepKeys: true }),
  });
  const button = (name: ServiceAction) => {
    const [kind] = name.split(".");
    const [label, meaning] = ACTIONS[name];
    return (
      <ActionButton
        key={name}
        name={name}
        label={label}
        target={`${step ? `step ${step} of ` : ""}${kind} ${id}`}
        params={params}
      >
        <p>{meaning}</p>
        {name === "run.retry" && <RetryWarning id={id} step={step} />}
        {isAwaited === false && name.endsWith(".retry") && (
          <label class="row">
            <input type="checkbox" name="force" />
            Force it, although its owner no longer waits and will not get the result
          </label>
        )}
      </ActionButton>
    );
  };
  return (
    <span class="buttons">
      {children}
      {of.map(button)}
    </span>
  );
}

function RetryWarning({ id, step }: { id: string; step: string | undefined }) {
  const { value } = useReading("runRetry", { id, step }, 10_000);
  if (!value?.warning) return null;
  return (
    <>
      <Why state="retrying">{value.warning}</Why>
      {value.toCheck && (
        <label class="row">
          <input type="checkbox" name="checked" value={value.toCheck.join(",")} />
          I have checked the effect of {value.toCheck.join(", ")}, and reversed it if it happened
        </label>
      )}
      {value.withKeptKeys && (
        <label class="row">
          <input type="checkbox" name="keepKeys" />
          Keep the keys of effects that may stand. Then {value.withKeptKeys}
        </label>
      )}
    </>
  );
}

/** An explanation. Unlike a `Notice` it is not read aloud whenever it changes, which it does each second. */
export function Why({ state, children }: Parent & { state: string }) {
  return <p class={`card why ${toneOfState(state)}`}>{children}</p>;
}

export function Thrown({ error: { message, stack, details, cause, errors = [] } }: { error: ShownError }) {
  return (
    <details class="lines">
      <summary>{message}</summary>
      <pre class="muted">{stack ?? "No stack trace was stored."}</pre>
      {details && <PayloadView payload={details} />}
      {[...(cause ? [cause] : []), ...errors].map((each, place) => (
        <Thrown key={place} error={{ ...each, message: `Caused by: ${each.message}` }} />
      ))}
    </details>
  );
}

/** By their labels. */
export function Payloads({ of }: { of: Readonly<Record<string, Payload | null>> }) {
  const views = Object.entries(of).map(
    ([label, payload]) => [label, <PayloadView key={label} payload={payload} />] as const,
  );
  return (
    <div class="scrolls" tabIndex={0}>
      <Facts of={Object.fromEntries(views)} />
    </div>
  );
}
