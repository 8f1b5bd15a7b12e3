/** The events between users' machines as a sequence diagram: a column for each machine, and an arrow for each event. */
import { Fragment } from "preact";
import { useState } from "preact/hooks";
import type { MachineColumn, MachineSequence } from "../../../observe/machine-sequence/reading.js";
import type { MachineStep } from "../../../observe/machine-sequence/selection.js";
import { useReading } from "../api.js";
import { count } from "../format.js";
import { Choice } from "../parts/controls.js";
import { Card, Heading, Notice, Time } from "../parts/layout.js";
import { senderText, toneOfStatus } from "../parts/machine-parts.js";
import { Loaded } from "../parts/reading.js";
import { href, type Route } from "../router.js";

/** The lanes of senders that have no column. No machine has such a name. */
const CODE = "Plain code";
const OTHERS = "Other machines";
const PAUSE_MS = 2_000;

const STATUS_WORDS: Readonly<Record<string, string>> = {
  error: "crashed in",
  paused: "paused in",
  stopped: "stopped in",
  finished: "finished in",
};

export function MachineSequenceScreen({ id: scope, query }: Route) {
  const onlyProblems = query["show"] === "problems";
  const live = useReading("machineSequence", { scope, onlyProblems }, PAUSE_MS);
  const [frozen, setFrozen] = useState<{ live: typeof live; onlyProblems: boolean } | null>(null);
  const paused = frozen?.onlyProblems === onlyProblems ? frozen.live : null;
  const tools = (
    <>
      <Choice label="Which events" name="show" options={{ "": "All", problems: "Ignored and crashed" }} />
      <button disabled={live.value === undefined} onClick={() => setFrozen(paused ? null : { live, onlyProblems })}>
        {paused ? "Follow" : "Pause"}
      </button>
    </>
  );
  return (
    <>
      <Heading
        title={scope ? `Events to and from ${scope}` : "Events between machines"}
        note={
          <>
            From the machines' recent histories, oldest first
            {scope && <a href={href("sequence")}>All machines</a>}
          </>
        }
      />
      <Card title="Sequence diagram" tools={tools}>
        <Loaded live={paused ?? live}>
          {(sequence) => (
            <>
              <Unread of={sequence} />
              <Diagram of={sequence} />
              <Omissions of={sequence} />
            </>
          )}
        </Loaded>
      </Card>
    </>
  );
}

function Unread({ of: { columns, problems } }: { of: MachineSequence }) {
  const unread = columns.filter(({ problem }) => problem !== "");
  const lines = [...problems, ...unread.map(({ name, problem }) => `The events of ${name} are unknown: ${problem}`)];
  if (lines.length === 0) return null;
  return (
    <Notice tone="warning">
      {lines.map((line) => (
        <p key={line}>{line}</p>
      ))}
    </Notice>
  );
}

function Omissions({ of: { columns, machinesLeftOut, unreadElsewhere, isSample } }: { of: MachineSequence }) {
  const corrected = columns.filter(({ clockOffsetMs }) => clockOffsetMs !== 0);
  const lines = [
    machinesLeftOut > 0 &&
      `Machines left out: ${count(machinesLeftOut)}. Open the events of a subtree or of one machine.`,
    unreadElsewhere > 0 &&
      `Machines elsewhere that were not read: ${count(unreadElsewhere)}. Events to them are not drawn.`,
    isSample && "Only a sample of the actors was read. An actor's page links to its own events.",
    ...corrected.map(
      ({ name, clockOffsetMs }) =>
        `The clock of ${name} is about ${count(Math.abs(clockOffsetMs))} ms ${clockOffsetMs > 0 ? "ahead" : "behind"}, so its times are corrected.`,
    ),
  ].filter(Boolean);
  return lines.length > 0 ? <p class="padded muted">{lines.join(" ")}</p> : null;
}

function Diagram({ of: { columns, steps } }: { of: MachineSequence }) {
  if (steps.length === 0) return <p class="empty">No machine that was read has such an event in its history.</p>;
  const names = columns.map(({ name }) => name);
  const senders = new Set(steps.map((step) => senderLaneOf(step, names)));
  const lanes = [...(senders.has(CODE) ? [CODE] : []), ...names, ...(senders.has(OTHERS) ? [OTHERS] : [])];
  const columnOf = (name: string): MachineColumn | undefined => columns.find((column) => column.name === name);
  return (
    <div
      class="machine-sequence"
      tabIndex={0}
      role="group"
      aria-label="Events"
      style={{ "--lanes": String(lanes.length) }}
    >
      <div>
        <div class="heads">
          {lanes.map((name) => (
            <Head key={name} name={name} column={columnOf(name)} />
          ))}
        </div>
        <ol>
          {steps.map((step, place) => (
            <Fragment key={place}>
              {step.missingBefore > 0 && <Gap of={step} lanes={lanes} />}
              <Step of={step} lanes={lanes} receiver={columnOf(step.to) as MachineColumn} />
            </Fragment>
          ))}
        </ol>
      </div>
    </div>
  );
}

/** An event without a known sender stays in the lane of its receiver. */
function senderLaneOf({ from, to, isFromMachine }: MachineStep, names: readonly string[]): string {
  if (from === "") return to;
  if (!isFromMachine) return CODE;
  return names.includes(from) ? from : OTHERS;
}

function pageOf({ name, type }: MachineColumn, show = ""): string {
  if (type === "node") return href("machine", name, { show });
  const slash = name.indexOf("/");
  const [kind, id] = [name.slice(0, slash), name.slice(slash + 1)];
  return type === "live" ? href("live-actor", id, { kind, show }) : href("actor", id, { kind });
}

function Head({ name, column }: { name: string; column: MachineColumn | undefined }) {
  if (column === undefined) return <div class="plain">{name}</div>;
  const { status, state } = column;
  const standing = [STATUS_WORDS[status], state || status].filter(Boolean).join(" ");
  return (
    <div class={toneOfStatus(status)}>
      <a href={pageOf(column)}>
        {name.split(/(?<=[./])/).map((part, place) => (
          <Fragment key={place}>
            {part}
            <wbr />
          </Fragment>
        ))}
      </a>
      <small title={standing}>{standing}</small>
    </div>
  );
}

/** The grid has a column for the time, and two for each lane, so that an arrow can end in a lane's middle. */
function middleOf(lane: number): number {
  return 3 + 2 * lane;
}

/** A note is centred on its lane. It takes the lanes on both sides too, or at an edge the next two. */
function noteStyle(lane: number, lanes: readonly string[]) {
  const isInner = lane > 0 && lane < lanes.length - 1;
  const first = Math.max(0, Math.min(lane - 1, lanes.length - 3));
  const last = Math.min(first + 3, lanes.length);
  const edge = lane === 0 ? "start" : "end";
  return {
    gridColumn: `${middleOf(first) - 1} / ${middleOf(last) - 1}`,
    justifySelf: isInner || lanes.length === 1 ? "center" : edge,
  };
}

function Gap({ of: { to, missingBefore }, lanes }: { of: MachineStep; lanes: readonly string[] }) {
  return (
    <li class="plain">
      <p class="note gap" style={noteStyle(lanes.indexOf(to), lanes)}>
        {count(missingBefore)} {missingBefore === 1 ? "step" : "steps"} of {to} missing
      </p>
    </li>
  );
}

function Step({ of, lanes, receiver }: { of: MachineStep; lanes: readonly string[]; receiver: MachineColumn }) {
  const { atMs, event, state, from, to, whyIgnored, error } = of;
  const senderLane = senderLaneOf(of, lanes);
  const [start, end] = [lanes.indexOf(senderLane), lanes.indexOf(to)];
  const hasProblem = whyIgnored !== undefined || error !== undefined;
  const sender = from && ` from ${senderText(from, of.isFromMachine)}`;
  const whole = `${event}${sender} to ${to}${state && `, then in ${state}`}`;
  const way = start < end ? "right" : "left";
  const arrowStyle = { gridColumn: `${middleOf(Math.min(start, end))} / ${middleOf(Math.max(start, end))}` };
  const ownStyle = { gridColumn: `${middleOf(end) - 1} / span 2` };
  return (
    <li class={toneOf(of)}>
      <Time atMs={atMs} isExact />
      <div
        class={start === end ? "own" : way}
        style={start === end ? ownStyle : arrowStyle}
        role="img"
        aria-label={whole}
        title={whole}
      >
        <span>
          <b>{event}</b>
          {!hasProblem && state && <span class="muted"> → {state}</span>}
        </span>
        {senderLane !== from && from !== "" && <small class="muted">{from}</small>}
      </div>
      {hasProblem && (
        <p class="note" style={noteStyle(end, lanes)}>
          {error === undefined ? `Ignored: ${whyIgnored}` : <Crash of={of} receiver={receiver} />}
        </p>
      )}
    </li>
  );
}

function Crash({ of: { state, error }, receiver }: { of: MachineStep; receiver: MachineColumn }) {
  return (
    <a href={pageOf(receiver, "crash")}>
      {receiver.type === "durable" ? "Paused" : "Crashed"}
      {state && ` in ${state}`}
      {error && `: ${error}`}
    </a>
  );
}

function toneOf({ whyIgnored, error, isFromMachine }: MachineStep): string {
  if (error !== undefined) return "bad";
  if (whyIgnored !== undefined) return "warning";
  return isFromMachine ? "active" : "plain";
}
