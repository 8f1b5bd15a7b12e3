/** What the screens of machine nodes and of durable actors share. */
import { isOperatorName } from "../../../../tree/protocol/machine-events.js";
import { type IgnoredEvent, whyIgnored } from "../../../observe/ignored-events.js";
import type { Read } from "../../../observe/model.js";
import type { Live } from "../api.js";
import { ActionButton, Field, jsonOf } from "./action.js";
import { Badge, TableCard, type TableProps, Time, type Tone } from "./layout.js";
import { Deadline, Name, Prose, wordsOf } from "./services.js";

const TONES: Readonly<Record<string, Tone>> = {
  active: "active",
  done: "good",
  finished: "plain",
  paused: "bad",
  error: "bad",
  unreachable: "bad",
};

export function toneOfStatus(status: string): Tone {
  return TONES[status] ?? "warning";
}

/** The last value that was read says nothing about a machine that cannot be read now. */
export function unknownIfStale<Value extends { readonly status: string } | null>(live: Live<Value>): Live<Value> {
  const { value, failure } = live;
  return value && failure ? { ...live, value: { ...value, status: "unknown" } } : live;
}

export function Status({ of }: { of: string }) {
  return <Badge tone={toneOfStatus(of)}>{wordsOf(of)}</Badge>;
}

type Timer = Read<"machine">["timers"][number];

export function Timers<Row extends Timer>({ of, more }: { of: readonly Row[]; more?: TableProps<Row>["columns"] }) {
  return (
    <TableCard
      title="Pending timers"
      rows={of}
      empty="No timer is pending."
      columns={{
        Event: ({ event }) => <Name of={event} />,
        Due: ({ dueAtMs }) => <Deadline atMs={dueAtMs} />,
        ...more,
      }}
    />
  );
}

type Step = Pick<Read<"actor">["events"][number], "atMs" | "event" | "state" | "isHandled">;

/** The name of a step's event, marked if the machine took no transition for it. */
export function EventName({ of: { event, isHandled } }: { of: Step }) {
  return (
    <>
      <Name of={event} />
      {isHandled === false && <span class="muted"> (ignored)</span>}
    </>
  );
}

/** Nothing for a machine's own events, and if the sender is not known. */
export function senderText(from = "", isFromMachine = false): string {
  return from === "" || isFromMachine || isOperatorName(from) ? from : `code in ${from}`;
}

export function RecentEvents<Row extends Step & IgnoredEvent>({
  title = "Recent events",
  of,
  more,
}: {
  title?: string;
  of: readonly Row[];
  more: TableProps<Row>["columns"];
}) {
  return (
    <TableCard
      title={title}
      rows={of}
      empty="No event has been processed."
      columns={{
        Time: ({ atMs }) => <Time atMs={atMs} isExact />,
        Event: (step) => (
          <>
            <EventName of={step} />
            {step.isHandled === false && <Prose>{whyIgnored(step)}</Prose>}
          </>
        ),
        "State after it": ({ state }) => <Prose>{state}</Prose>,
        ...more,
      }}
    />
  );
}

interface SendProps {
  readonly to: { readonly path: string } | { readonly kind: string; readonly id: string; readonly isLive?: true };
  readonly of: Pick<Read<"actor"> | Read<"machine">, "status" | "chart" | "handled">;
}

/** Sends an event to a node's machine or to an actor. Any type can be typed, because a machine may have wildcard transitions. */
export function SendEvent({ to, of: { status, chart, handled } }: SendProps) {
  const isNode = "path" in to;
  const whyNot = isNode ? "the machine is not running" : `the actor is ${status}`;
  return (
    <ActionButton
      name={isNode ? "machine.send" : "actor.send"}
      label="Send event"
      target={`to ${isNode ? to.path : `${to.kind} ${to.id}`}`}
      whyNot={status === "active" ? "" : whyNot}
      params={(form) => ({ ...to, type: form.get("type") as string, data: jsonOf(form, "data") ?? {} })}
      asksReason={false}
    >
      <p>
        {handled.length > 0 ? `The current state has transitions for ${handled.join(", ")}. ` : ""}An event without a
        transition is ignored.
      </p>
      <Field label="Event type">
        <input name="type" list="event-types" required autocomplete="off" defaultValue={handled[0]} />
      </Field>
      <datalist id="event-types">
        {[...new Set([...handled, ...chart.events])].map((type) => (
          <option key={type} value={type} />
        ))}
      </datalist>
      <Field label="Other fields, as a JSON object (optional)">
        <textarea name="data" spellcheck={false} placeholder='{ "amount": 5 }' />
      </Field>
    </ActionButton>
  );
}
