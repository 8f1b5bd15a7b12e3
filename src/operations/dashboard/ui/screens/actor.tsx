/** One durable actor: its statechart, what it waits for, why it is paused, and its recent events. */
import "./actor.css";
import type { Read } from "../../../observe/model.js";
import { useReading } from "../api.js";
import { DownloadReport } from "../parts/crash-report.js";
import { forOperator } from "../format.js";
import { ActionButton } from "../parts/action.js";
import { Card, Facts, Heading, NodeLink, TableCard, Time } from "../parts/layout.js";
import { MachineChartCard } from "../parts/machine-chart.js";
import {
  RecentEvents,
  SendEvent,
  senderText,
  Status,
  Timers,
  toneOfStatus,
  unknownIfStale,
} from "../parts/machine-parts.js";
import { Loaded } from "../parts/reading.js";
import { Deadline, Name, Payloads, Prose, State } from "../parts/services.js";
import { href, type Route } from "../router.js";
import { historyHref } from "./actor-history.js";
import { ActorWhy } from "./actor-why.js";

type Actor = Read<"actor">;
type Pause = NonNullable<Actor["pause"]>;

export function ActorScreen({ id, query: { kind = "" } }: Route) {
  const read = useReading("actor", { kind, id, withCrash: true });
  const live = unknownIfStale(read);
  const actor = live.value;
  return (
    <>
      <Heading
        title={`${kind} ${id}`}
        note={
          <>
            {actor && <Status of={actor.status} />}
            {actor?.state}
            <a href={href("actors", kind)}>All {kind} actors</a>
            {actor?.hasHistory && <a href={historyHref(kind, id, actor.revision)}>History</a>}
            <a href={href("sequence", `${kind}/${id}`)}>Sequence diagram</a>
          </>
        }
      >
        <DownloadReport of={actor?.crash} name={`${kind}.${id}`} />
        {actor?.pause && <ResumeButton of={actor} pause={actor.pause} />}
        {read.value && <SendEvent to={{ kind, id }} of={read.value} />}
      </Heading>
      <Loaded live={live}>{(value) => <Details of={value} />}</Loaded>
    </>
  );
}

function ResumeButton({ of: { kind, id }, pause: { cause } }: { of: Actor; pause: Pause }) {
  return (
    <ActionButton
      name="actor.resume"
      label="Resume"
      target={`${kind} ${id}`}
      params={(form) => ({ kind, id, discard: form.has("discard") })}
    >
      <p>The actor tries again what has failed. Fix the cause first, or it will be paused again.</p>
      {(cause === "timer" || cause === "message") && (
        <label class="row">
          <input type="checkbox" name="discard" />
          Discard the {cause} that failed
        </label>
      )}
    </ActionButton>
  );
}

function Details({ of }: { of: Actor }) {
  const { pause, status, chart, active, context, output, timers, invocations, undelivered, events } = of;
  const failures = ({ retry }: Pick<Actor["timers"][number], "retry">) => (
    <Retry of={retry} isPaused={pause !== null} />
  );
  return (
    <>
      <div class="stack first-view">
        <ActorWhy of={of} />
        <MachineChartCard chart={chart} active={active} tone={toneOfStatus(status)} />
      </div>
      <Timers of={timers} more={timers.some(({ retry }) => retry) ? { Failures: failures } : {}} />
      <RecentEvents
        of={events}
        more={{
          From: ({ cause, source, isFromMachine }) => <Prose>{senderText(source, isFromMachine) || cause}</Prose>,
        }}
      />
      {invocations.length > 0 && (
        <TableCard
          title="Invoked actors"
          rows={invocations}
          columns={{
            Source: ({ src }) => <Name of={src} />,
            Id: ({ path }) => <Name of={path.join(" / ")} />,
            ...(invocations.some(({ handoff }) => handoff) && { "Task or run": handoffLink, Status: handoffStatus }),
            ...(invocations.some(({ retry }) => retry) && { Failures: failures }),
          }}
        />
      )}
      {undelivered.length > 0 && <Undelivered of={undelivered} />}
      <div class="columns">
        <Card title="Data">
          {context === null && pause?.cause === "snapshot" ? (
            <p class="empty">Unknown: the stored snapshot cannot be read.</p>
          ) : (
            <Payloads of={{ Context: context, ...(output && { Output: output }) }} />
          )}
        </Card>
        <About of={of} />
      </div>
    </>
  );
}

function handoffLink({ handoff }: Actor["invocations"][number]) {
  return <Name of={handoff?.id} screen={handoff?.type === "task" ? "task" : "run"} />;
}

function handoffStatus({ handoff }: Actor["invocations"][number]) {
  if (handoff?.state === undefined) return <span class="muted">–</span>;
  const { state, attempts = 0, explanation = "" } = handoff;
  return (
    <Prose>
      <State of={state} /> {forOperator(explanation)}
      {attempts > 0 && <div class="muted">Failed attempts: {attempts}</div>}
    </Prose>
  );
}

function Retry({ of, isPaused }: { of: Actor["timers"][number]["retry"]; isPaused: boolean }) {
  if (of === null) return <span class="muted">–</span>;
  return (
    <Prose>
      {of.failures === 0 ? "Snoozed." : `${of.failures}, the last with “${of.error.message}”.`}
      {!isPaused && (
        <>
          {" "}
          Retry: <Deadline atMs={of.retryAtMs} />
        </>
      )}
    </Prose>
  );
}

function Undelivered({ of }: { of: Actor["undelivered"] }) {
  return (
    <TableCard
      title="Undelivered messages"
      rows={of}
      columns={{
        "To kind": ({ kind }) => <Name of={kind} screen="actors" />,
        Messages: ({ count }) => count,
        Reason: ({ reason }) => <Prose>{reason}</Prose>,
      }}
    />
  );
}

function About({ of }: { of: Actor }) {
  return (
    <Card title="About">
      <Facts
        of={{
          Host: of.host && <NodeLink path={of.host} />,
          Shard: of.shard,
          "Machine version": of.version,
          Revision: of.revision,
          "Parked messages": of.parkedMessages || null,
          Created: <Time atMs={of.createdAtMs} />,
          Changed: <Time atMs={of.updatedAtMs} />,
        }}
      />
    </Card>
  );
}
