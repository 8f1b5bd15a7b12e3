/** The head of an actor's screen: why it is where it is, with the cause of each task or run that has failed. */
import { ignoredNote } from "../../../observe/actors/actor-summary.js";
import type { Read } from "../../../observe/model.js";
import { useReading } from "../api.js";
import { forOperator } from "../format.js";
import { Card, Facts, Time } from "../parts/layout.js";
import { age, State, Thrown } from "../parts/services.js";
import { href } from "../router.js";

type Actor = Read<"actor">;
type Pause = NonNullable<Actor["pause"]>;
type Work = NonNullable<Actor["invocations"][number]["handoff"]>;

const CAUSES: Readonly<Record<Pause["cause"], string>> = {
  timer: "A timer kept failing",
  message: "A message from another actor kept failing",
  invocation: "An invoked actor kept failing",
  snapshot: "The stored snapshot does not fit the machine",
};

/** The table of invocations has the others. */
const WORK_MAX = 3;
/** A failure that was handled does not change, and the search for it is costly. */
const SEARCH_PAUSE_MS = 30_000;

export function ActorWhy({ of }: { of: Actor }) {
  const work = of.invocations
    .flatMap(({ handoff }) => handoff ?? [])
    .toSorted((one, other) => troubleOf(other) - troubleOf(one));
  const lines = (
    <>
      {work.slice(0, WORK_MAX).map((each) => (
        <WorkLine key={each.id} of={each} />
      ))}
      {of.failedAtMs !== null && <HandledFailure of={of} atMs={of.failedAtMs} />}
    </>
  );
  if (of.pause)
    return (
      <Card title="Why it is paused">
        <Paused of={of.pause} />
        <div class="work-lines">{lines}</div>
      </Card>
    );
  return (
    <section class={`card why ${toneOf(of, work[0])}`} aria-label="Why">
      <p>{forOperator(of.shortSummary) + ignoredNote(of)}</p>
      {lines}
    </section>
  );
}

/** 2 if it needs an operator, 1 if it is being retried, and otherwise 0. */
function troubleOf({ isBlocked, attempts = 0 }: Work): number {
  return isBlocked ? 2 : Math.min(attempts, 1);
}

function toneOf({ status, invocations, timers }: Actor, worst: Work | undefined): string {
  if (status === "done") return "good";
  if (worst?.isBlocked) return "bad";
  return worst?.attempts || [...invocations, ...timers].some(({ retry }) => retry) ? "warning" : "active";
}

function Paused({ of: { cause, reason, atMs, error } }: { of: Pause }) {
  const isInReason = error !== null && reason.includes(error.message);
  return (
    <Facts
      of={{
        Cause: (
          <>
            {CAUSES[cause]}, {age(atMs)} ago (<Time atMs={atMs} />)
          </>
        ),
        Reason: isInReason ? <Thrown error={{ ...error, message: reason }} /> : reason,
        Error: error && !isInReason && <Thrown error={error} />,
      }}
    />
  );
}

function WorkLine({ of: { type, id, name, state, explanation = "" } }: { of: Work }) {
  return (
    <p class="work">
      {state && <State of={state} />}{" "}
      <a href={href(type === "task" ? "task" : "run", id)}>
        {type === "task" ? "Task" : "Run"} {name}
      </a>
      : {forOperator(explanation)}
    </p>
  );
}

function HandledFailure({ of: { kind, id, createdAtMs }, atMs }: { of: Actor; atMs: number }) {
  const times = { fromMs: Math.floor(createdAtMs), untilMs: Math.ceil(atMs) };
  const { value, failure } = useReading("actorFailure", { kind, id, ...times }, SEARCH_PAUSE_MS);
  return (
    <>
      <p class="work muted" aria-busy={(value === undefined && !failure) || undefined}>
        It handled a failure {age(atMs)} ago{value ? ":" : "."}
        {value === null && " No task or run of it is among the latest failures that are kept."}
        {failure && !value && ` Its cause cannot be read: ${failure.message}`}
      </p>
      {value && <WorkLine of={value} />}
    </>
  );
}
