/** The lists of a node's screen. */
import type { ChildDetail, NodeDetail } from "../../../../inspection/operating/node-operations.js";
import { count, duration } from "../format.js";
import { Badge, NodeLink, TableCard, Time } from "../parts/layout.js";
import { StateBadge, titled } from "../parts/node-state.js";
import { href } from "../router.js";
import { tree } from "../tree.js";

const CALL_TONES = { running: "active", sent: "plain", queued: "warning", unsent: "warning" } as const;
const LEVEL_TONES = { info: "plain", warn: "warning", error: "bad" } as const;

export function Children({ detail: { path, children, programs, totals } }: { detail: NodeDetail }) {
  const programOf = (child: ChildDetail): string => {
    const program = programs?.find((each) => each.path === child.path);
    return program ? `${program.name} · pid ${program.pid}` : "";
  };
  const tools = (
    <>
      <Part listed={children.length} total={totals.children} />
      <a href={href("tree", path)}>Its subtree</a>
    </>
  );
  return (
    <TableCard
      title="Children"
      tools={tools}
      rows={children}
      keyOf={(child) => child.path}
      empty="None is listed."
      columns={{
        Node: (child) => <NodeLink path={child.path} />,
        State: (child) => <ChildState {...child} />,
        ...(programs && { Program: programOf }),
        Supervision: (child) => <span class="muted">{supervisionOf(child)}</span>,
      }}
    />
  );
}

function ChildState({ path, link, problem }: ChildDetail) {
  const row = tree.value.entries.get(path)?.row;
  return <span title={problem}>{row ? <StateBadge row={row} /> : <Badge>{titled(link)}</Badge>}</span>;
}

function supervisionOf({ supervision, critical }: ChildDetail): string {
  const left = supervision?.restartsLeft;
  const words = [
    supervision?.restart ?? "started elsewhere",
    typeof left === "number" && `restarts left: ${left}`,
    critical && "critical",
  ];
  return words.filter(Boolean).join(" · ");
}

export function Calls({ detail: { calls, totals } }: { detail: NodeDetail }) {
  const total = totals.running + totals.queued + totals.sent + totals.unsent;
  return (
    <TableCard
      title="Calls in flight"
      tools={<Part listed={calls.length} total={total} />}
      rows={calls}
      empty="No call is in flight."
      columns={{
        Call: ({ name, id }) => <code title={id}>{name}</code>,
        State: ({ state }) => <Badge tone={CALL_TONES[state]}>{titled(state)}</Badge>,
        Peer: ({ state, peer }) => peer && `${state.endsWith("sent") ? "to" : "from"} ${peer}`,
        "Time left": ({ remainingMs, isStream }) => (isStream === true ? "Open stream" : duration(remainingMs)),
      }}
    />
  );
}

export function Events({ detail: { events } }: { detail: NodeDetail }) {
  return (
    <TableCard
      title="Last events"
      rows={events.toReversed()}
      empty="The node has logged nothing since it last started. A machine's events are on the machine's page."
      columns={{
        Time: ({ atMs }) => <Time atMs={atMs} />,
        Event: ({ level, event }) => <Badge tone={LEVEL_TONES[level]}>{event}</Badge>,
        "What happened": (event) => (event.count > 1 ? `${event.text} (${count(event.count)} times)` : event.text),
      }}
    />
  );
}

/** Says so when a list is not whole. */
function Part({ listed, total }: { listed: number; total: number }) {
  return listed < total ? (
    <span class="muted">
      {listed} of {count(total)}
    </span>
  ) : null;
}
