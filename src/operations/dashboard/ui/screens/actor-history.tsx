/** The history of one durable actor, which the user steps through on its statechart. */
import "./actor-history.css";
import type { Read } from "../../../observe/model.js";
import { useReading } from "../api.js";
import { Card, Facts, Heading, Notice, Table, Time } from "../parts/layout.js";
import { MachineChartCard } from "../parts/machine-chart.js";
import { EventName } from "../parts/machine-parts.js";
import { Loaded, PayloadView } from "../parts/reading.js";
import { Prose } from "../parts/services.js";
import { href, type Route, setQuery } from "../router.js";

type History = Read<"actorHistory">;
type Entry = History["items"][number];

const PAGE = 25;

const OMISSIONS: Readonly<Record<NonNullable<Entry["omitted"]>, string>> = {
  redacted: "Not stored: the kind's redact function omits it.",
  redactFailed: "Not stored: the kind's redact function failed.",
  tooLarge: "Not stored: the event was too large.",
  notStorable: "Not stored: the event had a value that cannot be stored.",
};

export function historyHref(kind: string, id: string, revision: number): string {
  return href("history", id, { kind, at: String(revision) });
}

/** `at` is the chosen revision. A page holds a fixed range of revisions, so most steps need no request. */
export function ActorHistoryScreen({ id, query: { kind = "", at, previous } }: Route) {
  const [chosen, back] = [wholeNumber(at), wholeNumber(previous)];
  const after = Math.floor(Math.max(0, chosen - 1) / PAGE) * PAGE;
  const live = useReading("actorHistory", { kind, id, after, previous: back, limit: PAGE }, 3_000);
  return (
    <>
      <Heading
        title={`History of ${kind} ${id}`}
        note={
          <>
            {back > 0 && `Earlier actor ${back} with this id`}
            <a href={href("actor", id, { kind })}>The actor now</a>
          </>
        }
      >
        <button disabled={!live.value?.items.length} onClick={() => showActor(back + 1)}>
          Earlier actor with this id
        </button>
        {back > 0 && <button onClick={() => showActor(back - 1)}>Later actor</button>}
      </Heading>
      <Loaded live={live}>{(history) => <Steps of={history} after={after} chosen={chosen} />}</Loaded>
    </>
  );
}

function wholeNumber(text = ""): number {
  return /^\d{1,15}$/.test(text) ? Number(text) : 0;
}

function showActor(previous: number): void {
  setQuery({ previous: previous === 0 ? "" : String(previous), at: "" });
}

function choose(revision: number): void {
  setQuery({ at: String(revision) });
}

function Steps({ of: { chart, items, next }, after, chosen }: { of: History; after: number; chosen: number }) {
  const entry = items.find(({ revision }) => revision >= chosen) ?? items.at(-1);
  if (entry === undefined) return <NoEntries after={after} />;
  const place = items.indexOf(entry);
  const earlier = items[place - 1]?.revision ?? (entry.revision === after + 1 && after > 0 ? after : null);
  const later = items[place + 1]?.revision ?? (next === null ? null : next + 1);
  const tools = (
    <>
      <StepButton label="First" to={earlier === null && after === 0 ? null : 1} />
      <StepButton label="Previous step" to={earlier} />
      <StepButton label="Next step" to={later} />
    </>
  );
  return (
    <>
      <MachineChartCard chart={chart} active={entry.active} tone="active" />
      <div class="columns actor-history">
        <Card title="Step" tools={tools}>
          {entry.version !== (chart.version ?? "") && (
            <Notice tone="warning">Another version of the machine took this step, so the chart may differ.</Notice>
          )}
          <Step of={entry} before={items[place - 1]} />
        </Card>
        <Card title="Steps">
          <Entries of={items} chosen={entry} />
        </Card>
      </div>
    </>
  );
}

function NoEntries({ after }: { after: number }) {
  return (
    <Card title="Steps" tools={after > 0 && <StepButton label="First" to={1} />}>
      <p class="empty">No entry is stored{after > 0 && ` after revision ${after}`}.</p>
    </Card>
  );
}

function StepButton({ label, to }: { label: string; to: number | null }) {
  return (
    <button disabled={to === null} onClick={() => to !== null && choose(to)}>
      {label}
    </button>
  );
}

function Step({ of, before }: { of: Entry; before: Entry | undefined }) {
  const missing = before === undefined ? 0 : of.revision - before.revision - 1;
  return (
    <div class="scrolls" tabIndex={0} aria-live="polite">
      <Facts
        of={{
          Revision: of.revision,
          Time: <Time atMs={of.atMs} isExact />,
          From: of.source,
          Event: <EventName of={of} />,
          "State before": missing > 0 ? `Unknown: ${missing} revisions have no entry` : before?.state,
          "State after": of.state,
          "Machine version": of.version,
          Data: of.omitted === null ? <PayloadView payload={of.data} /> : OMISSIONS[of.omitted],
        }}
      />
    </div>
  );
}

function Entries({ of, chosen }: { of: readonly Entry[]; chosen: Entry }) {
  return (
    <Table
      rows={of}
      keyOf={({ revision }) => revision}
      columns={{
        Revision: ({ revision }) => (
          <button aria-current={revision === chosen.revision ? "step" : undefined} onClick={() => choose(revision)}>
            {revision}
          </button>
        ),
        Time: ({ atMs }) => <Time atMs={atMs} />,
        Event: (entry) => <EventName of={entry} />,
        "State after it": ({ state }) => <Prose>{state}</Prose>,
      }}
    />
  );
}
