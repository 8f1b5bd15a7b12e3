/** What the screens of the services share. */
import type { ComponentChildren } from "preact";
import type { ActionName } from "../../../observe/model.js";
import type { Payload } from "../../../observe/payloads.js";
import { countsText, toneOfState } from "../../../observe/words.js";
import type { Live } from "../api.js";
import { duration } from "../format.js";
import { href } from "../router.js";
import { ActionButton, Field } from "./action.js";
import { Badge, Card, Facts, type Parent } from "./layout.js";
import { titled } from "./node-state.js";
import { Loaded, PayloadView } from "./reading.js";

const HOSTING = `import { hosting } from "fractal-tree/services";

createNode({ path, transport, ...hosting(memoryLog()) });`;

/** As `Loaded`, and says what to do about a tree without services. */
export function Hosted<Value>({
  live,
  hint,
  children,
}: {
  live: Live<Value>;
  hint?: string;
  children: (value: Value) => ComponentChildren;
}) {
  if (live.failure?.code !== "NOT_HOSTED") return <Loaded live={live}>{children}</Loaded>;
  return (
    <Card title="This tree hosts no services">
      <div class="stack padded">
        <p>
          Locks, tasks, workstreams and workflows need a root that hosts them. Run <code>fractal-tree serve</code>, or
          give your own root a log:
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

/** A name that a user chose, of any length; with `screen` a link to what it names. */
export function Name({ of, screen }: { of: string | null | undefined; screen?: string }) {
  if (!of) return <span class="muted">–</span>;
  return (
    <bdi class="named" title={of}>
      {screen ? <a href={href(screen, of)}>{of}</a> : of}
    </bdi>
  );
}

/** A sentence in a table. */
export function Prose({ children }: Parent) {
  return <div class="prose">{children}</div>;
}

/** How long ago. */
export function age(sinceMs: number) {
  return <time title={new Date(sinceMs).toJSON()}>{duration(Date.now() - sinceMs)}</time>;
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

type ServiceAction = Extract<ActionName, `${"task" | "group" | "run"}.${string}`>;

const MEANINGS: Readonly<Record<ServiceAction, string>> = {
  "task.retry": "The task waits for a worker again, with all its attempts.",
  "task.cancel": "The task ends, and a handler that runs it is aborted. It can be retried later.",
  "group.cancel": "All its streams are aborted. What has converged stays. This cannot be undone.",
  "run.hold": "Nothing new begins until it is released. Attempts under way go on, and so do timeouts.",
  "run.release": "The steps that are ready begin.",
  "run.retry":
    "The chosen step, or else each failed one, runs again with all that depends on it. Other steps keep their results.",
  "run.cancel": "It ends with all steps that depend on it; attempts under way may finish. This cannot be undone.",
};

export function Actions({
  of,
  id,
  step,
  children,
}: Parent & { of: readonly ServiceAction[]; id: string; step?: string }) {
  const params = (form: FormData) => ({ id, ...(step && { step }), reason: form.get("reason") as string });
  const button = (name: ServiceAction) => {
    const [kind, verb = ""] = name.split(".");
    return (
      <ActionButton
        key={name}
        name={name}
        label={titled(verb)}
        target={`${step ? `step ${step} of ` : ""}${kind} ${id}`}
        params={params}
      >
        <p>{MEANINGS[name]}</p>
        <Field label="Reason, for the record">
          <input name="reason" autocomplete="off" maxLength={200} />
        </Field>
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

/** An explanation. Unlike a `Notice` it is not read aloud whenever it changes, which it does each second. */
export function Why({ state, children }: Parent & { state: string }) {
  return <p class={`card why ${toneOfState(state)}`}>{children}</p>;
}

export function Thrown({
  error: { message, stack },
}: {
  error: { readonly message: string; readonly stack?: string };
}) {
  return (
    <details class="lines">
      <summary>{message}</summary>
      <pre class="muted">{stack ?? "No stack was kept."}</pre>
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
