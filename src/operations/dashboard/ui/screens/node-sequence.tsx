/** A node's messages and the events of its machine, as a sequence diagram. */
import { useState } from "preact/hooks";
import { labelsOf } from "../../../../inspection/message-label.js";
import type { Sequence, SequenceEvent } from "../../../observe/sequence.js";
import { useReading } from "../api.js";
import { count, exactTime } from "../format.js";
import { Choice, dialog, Dialog, DialogButtons } from "../parts/controls.js";
import { Card, Json } from "../parts/layout.js";
import { Loaded, PayloadView } from "../parts/reading.js";
import { href, route } from "../router.js";
import "./node-sequence.css";

/** Further children share one lifeline with the broadcasts. */
const CHILDREN_MAX = 4;
const CLIENTS = "clients";

export function NodeSequence({ path }: { path: string }) {
  const live = useReading("sequence", { path, heartbeats: route.value.query["heartbeats"] === "yes" });
  const [paused, setPaused] = useState<typeof live | null>(null);
  const tools = (
    <>
      <a href={href("sequence", path)}>Machines alone</a>
      <Choice label="Which messages" name="heartbeats" options={{ "": "Work", yes: "With heartbeats" }} />
      <button onClick={() => setPaused(paused ? null : live)}>{paused ? "Follow" : "Pause"}</button>
    </>
  );
  return (
    <Card title={`Messages of ${path}`} tools={tools}>
      <Loaded live={paused ?? live}>{(sequence) => <Diagram path={path} {...sequence} />}</Loaded>
    </Card>
  );
}

function Diagram({ path, events, skipped }: Sequence & { path: string }) {
  if (events.length === 0)
    return <p class="empty">Nothing yet. A node records its messages only while somebody looks.</p>;
  const lifelines = lifelinesOf(path, events);
  return (
    <div class="sequence" style={{ "--lifelines": String(lifelines.length) }}>
      <div class="lifelines">
        {lifelines.map((name) => (
          <span key={name} title={name} class={name === path ? "active" : "plain"}>
            {name === `${path}.*` ? "children" : name.replace(`${path}.`, "")}
          </span>
        ))}
      </div>
      <div class="latest">
        <ol>
          {events.map((event) => (
            <Arrow key={event.number} event={event} lifelines={lifelines} />
          ))}
        </ol>
      </div>
      {skipped > 0 ? (
        <p class="padded muted">A sample: {count(skipped)} events came too fast and were left out.</p>
      ) : null}
    </div>
  );
}

/** The parent or the clients, the node, its children. */
function lifelinesOf(path: string, events: Sequence["events"]): readonly string[] {
  const peers = [...new Set(events.flatMap(({ from, to }) => [from, to]).map(grouped))].filter((each) => each !== path);
  const below = peers.filter((each) => each.startsWith(`${path}.`));
  const named = below
    .filter((each) => !each.endsWith("*"))
    .toSorted()
    .slice(0, CHILDREN_MAX);
  return [
    ...peers.filter((each) => !below.includes(each)),
    path,
    ...named,
    ...(below.length > named.length ? [`${path}.*`] : []),
  ];
}

function grouped(path: string): string {
  return path.includes("._clients.") ? CLIENTS : path;
}

function Arrow({ event, lifelines }: { event: SequenceEvent; lifelines: readonly string[] }) {
  const placeOf = (path: string) => (lifelines.indexOf(grouped(path)) + lifelines.length) % lifelines.length;
  const [from, to] = [placeOf(event.from), placeOf(event.to)];
  const label = [nameOf(event), sendersOf(event), event.detail].filter(Boolean).join(" ");
  const whole = from === to ? label : `${label}, from ${event.from} to ${event.to}`;
  const way = from < to ? "down" : "up";
  return (
    <li>
      <time class="muted">{exactTime(event.atMs)}</time>
      <button
        class={`${from === to ? "own" : way} ${toneOf(event)}`}
        style={{ "--left": String(Math.min(from, to)), "--span": String(Math.abs(to - from)) }}
        title={whole}
        aria-label={whole}
        onClick={() => (dialog.value = <Details {...event} />)}
      >
        <span>{label}</span>
      </button>
    </li>
  );
}

function nameOf(event: SequenceEvent): string {
  return event.snapshot === undefined ? labelsOf(event).join(", ") : event.kind;
}

function sendersOf({ eventSenders = [] }: SequenceEvent): string {
  return eventSenders.length === 0 ? "" : `from ${[...new Set(eventSenders)].join(", ")}`;
}

function toneOf({ kind, callId, eventTypes, detail }: SequenceEvent): string {
  if (detail === "(again)") return "plain";
  if (kind.startsWith("error.") || (kind === "command.reply" && detail !== undefined)) return "bad";
  return callId === undefined && eventTypes === undefined ? "plain" : "active";
}

function Details(event: SequenceEvent) {
  const { kind, from, to, name, eventTypes, eventSenders, callId, detail, snapshot, payload } = event;
  return (
    <Dialog title={nameOf(event)}>
      <Json value={snapshot ?? { kind, from, to, name, eventTypes, eventSenders, callId, detail }} />
      {payload && <PayloadView payload={payload} />}
      <DialogButtons />
    </Dialog>
  );
}
