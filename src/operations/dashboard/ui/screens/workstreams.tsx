/** The groups of workstreams, and one group. */
import type { Read } from "../../../observe/model.js";
import type { Payload } from "../../../observe/payloads.js";
import { countsText, payloadText } from "../../../observe/words.js";
import { type Live, useReading } from "../api.js";
import { Badge, Heading, TableCard, Time } from "../parts/layout.js";
import { List, OpenById, rangeOf, StateFilter, useSteady } from "../parts/lists.js";
import { Actions, age, Chips, Hosted, Name, Prose, Shares, State, Why } from "../parts/services.js";
import { SettleGroup } from "../parts/settling.js";
import { href, type Route } from "../router.js";

type Group = Read<"group">;

export function WorkstreamsScreen({ query: { state } }: Route) {
  const live = useSteady("groups", { state, ...rangeOf("groups") });
  return (
    <>
      <Heading title="Workstreams" note="Groups of streams that work in parallel and converge">
        <OpenById screen="group" />
      </Heading>
      <Hosted live={live}>
        {(value) => (
          <>
            <StateFilter counts={value.counts} name="state" list="groups" />
            <Groups live={{ value }} />
          </>
        )}
      </Hosted>
    </>
  );
}

function Groups({ live }: { live: Live<Read<"groups">> }) {
  return (
    <List
      title="Groups"
      name="groups"
      live={live}
      keyOf={({ name }) => name}
      empty="There are no such groups. workstreams(node).open(…) opens one."
      columns={{
        Group: ({ name }) => <Name of={name} screen="group" />,
        State: ({ state }) => <State of={state} />,
        For: ({ sinceMs }) => age(sinceMs),
        "Streams done": ({ counts, streams }) => (
          <span class="gauge">
            <Shares counts={counts} />
            {counts.converged + counts.arrived} of {streams}
          </span>
        ),
        Why: ({ explanation }) => <Prose>{explanation}</Prose>,
        Actions: (group) => (
          <Actions of={group.actions} id={group.name}>
            <SettleGroup of={group} />
          </Actions>
        ),
      }}
    />
  );
}

export function GroupScreen({ id }: Route) {
  const live = useReading("group", { id });
  return (
    <>
      <Heading
        title={`Group ${id}`}
        note={
          <>
            {live.value && <Convergence group={live.value} />}
            <a href={href("workstreams")}>All groups</a>
          </>
        }
      >
        <Actions of={live.value?.actions ?? []} id={id}>
          {live.value && <SettleGroup of={live.value} />}
        </Actions>
      </Heading>
      <Hosted live={live}>
        {(group) => (
          <>
            <Why state={group.state}>{group.explanation}</Why>
            <Streams group={group} />
            <Contentions group={group} />
            {group.conflicts.length > 0 && <Conflicts group={group} />}
            <div class="columns">
              <Changes id={id} />
              <Events id={id} />
            </div>
          </>
        )}
      </Hosted>
    </>
  );
}

function Convergence({ group: { state, isSequential, convergence, convergences } }: { group: Group }) {
  return (
    <>
      <State of={state} />
      {isSequential && <Badge tone="warning">One stream at a time</Badge>}
      <span>
        {convergence} convergence, {convergences} so far
      </span>
    </>
  );
}

function Streams({ group: { streams, counts } }: { group: Group }) {
  return (
    <TableCard
      title="Streams"
      tools={
        <>
          <span class="muted">{countsText(counts)}</span>
          <Shares counts={counts} />
        </>
      }
      rows={streams}
      keyOf={({ id }) => id}
      empty="No stream is registered yet."
      columns={{
        Stream: ({ id, task }) => <Name of={id} link={task === null ? "" : href("task", task)} />,
        State: ({ state }) => <State of={state} />,
        For: ({ sinceMs }) => age(sinceMs),
        Worker: ({ worker }) => <Name of={worker} screen="node" />,
        Failures: ({ failures }) => failures,
        Reports: ({ status }) => inLine(status),
        Why: ({ explanation }) => <Prose>{explanation}</Prose>,
      }}
    />
  );
}

function Contentions({ group: { name, contentions } }: { group: Group }) {
  const contender = ({ group, stream, amount, sinceMs }: Group["contentions"][number]["holders"][number]) => (
    <>
      {group !== name && (
        <>
          <Name of={group} screen="group" /> /{" "}
        </>
      )}
      {stream} ({amount}) {age(sinceMs)}
    </>
  );
  return (
    <TableCard
      title="Contentions"
      rows={contentions}
      empty="No stream waits for a file or a resource."
      columns={{
        "File or resource": ({ resource }) => <Name of={resource} />,
        "Held by": ({ holders }) => <Chips of={holders.map(contender)} />,
        "Queue, next first": ({ waiters }) => <Chips of={waiters.map(contender)} />,
      }}
    />
  );
}

function Conflicts({ group: { conflicts } }: { group: Group }) {
  return (
    <TableCard
      title="Conflicts"
      rows={conflicts}
      columns={{
        File: ({ path }) => <Prose>{path}</Prose>,
        "Changed by": ({ streams }) => <Chips of={streams.map((id) => id ?? "a program outside the group")} />,
      }}
    />
  );
}

function Changes({ id }: { id: string }) {
  return (
    <List
      title="Change log"
      name="changes"
      live={useSteady("group.changes", { id, ...rangeOf("changes") })}
      empty="Nothing was written to the shared state."
      columns={{
        Time: ({ atMs }) => <Time atMs={atMs} />,
        Key: ({ key, version }) => (
          <>
            <Name of={key} /> <span class="muted">v{version}</span>
          </>
        ),
        Stream: ({ stream }) => <Name of={stream} />,
        Value: ({ value }) => inLine(value),
      }}
    />
  );
}

function Events({ id }: { id: string }) {
  return (
    <List
      title="Events"
      name="events"
      live={useSteady("group.events", { id, ...rangeOf("events") })}
      empty="Nothing has happened yet."
      columns={{
        Time: ({ atMs }) => <Time atMs={atMs} />,
        Event: ({ what }) => what,
        Stream: ({ stream }) => <Name of={stream} />,
        Details: ({ message }) => <Prose>{message}</Prose>,
      }}
    />
  );
}

function inLine(payload: Payload | null) {
  return (
    <code>
      <Name of={payloadText(payload)} />
    </code>
  );
}
