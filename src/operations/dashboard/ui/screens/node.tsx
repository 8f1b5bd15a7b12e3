/** One node: what its parent knows of it, what it says itself, and what can be done to it. */
import "./node.css";
import type { NodeAction, NodeDetail } from "../../../../inspection/operating/node-operations.js";
import type { TreeRow } from "../../../../inspection/view/tree-view.js";
import type { ShownReported } from "../../../observe/nodes.js";
import { epochText, hasFinished, isOfApplication, runsMachine, unrevealedState } from "../../../observe/words.js";
import { useReading } from "../api.js";
import { duration } from "../format.js";
import { ActionButton } from "../parts/action.js";
import { Badge, Card, Facts, Heading, Notice, Stats } from "../parts/layout.js";
import { MachineChartCard } from "../parts/machine-chart.js";
import { toneOfStatus, unknownIfStale } from "../parts/machine-parts.js";
import { Ancestors, StateBadge, titled } from "../parts/node-state.js";
import { Explanation, Loaded, PayloadView } from "../parts/reading.js";
import { href, type Route } from "../router.js";
import { tree } from "../tree.js";
import { Locks } from "./agreement.js";
import { CommandButton } from "./command-form.js";
import { Calls, Children, Events } from "./node-lists.js";
import { Program } from "./node-program.js";
import { NodeSequence } from "./node-sequence.js";
import { Statechart } from "./statechart.js";

const MEANINGS: Readonly<Record<NodeAction, string>> = {
  hold: "New commands wait until the node is released, or until their deadlines. Running commands continue.",
  release: "Waiting commands start.",
  recover: "The node tries to reconnect to its missing children.",
  drain: "The node finishes what it has accepted, and rejects new calls until it is restarted.",
  restart:
    "Its supervisor stops the node gracefully and starts it again. All nodes below it stop too, including those that it did not start, unless they are autonomous.",
};

export function NodeScreen({ id: path }: Route) {
  const live = useReading("node", { path });
  const row = tree.value.entries.get(path)?.row;
  const detail = live.value?.detail ?? null;
  if (row?.singleton === "standby") return <Standby row={row} />;
  if (row !== undefined && hasFinished(row)) return <Finished row={row} />;
  return (
    <>
      <Heading
        title={path || "Node"}
        note={
          <>
            {row && <StateBadge row={row} />}
            {row?.singleton && <Badge>Singleton</Badge>}
            {detail?.autonomous && <Badge>Autonomous</Badge>}
            {row?.held && <Badge tone="warning">Held</Badge>}
            {row?.draining && <Badge tone="warning">Draining</Badge>}
            <Ancestors path={path} screen="node" />
          </>
        }
      >
        {row && <Actions path={path} detail={detail} />}
      </Heading>
      {row?.trouble && (
        <Notice tone="warning">
          <b>Trouble:</b> {row.trouble}
        </Notice>
      )}
      {row && <Load row={row} />}
      {row && (runsMachine(row) || row.problem !== "") && <UserChart path={path} />}
      {live.value?.program && <Program program={live.value.program} />}
      {live.value?.reported && <Reported reported={live.value.reported} />}
      <div class="columns">
        {row && <Statechart row={row} />}
        <Card title="Explanation" tools={<a href={href("incidents", "", { path })}>Its incidents</a>}>
          <div class="explanation padded scrolls" tabIndex={0}>
            <Explanation kind="node" id={path} />
          </div>
          {row && <About row={row} detail={detail} />}
        </Card>
      </div>
      <Loaded live={live}>
        {({ unseen }) =>
          detail ? (
            <Inside detail={detail} />
          ) : (
            <Notice tone="warning">The node itself cannot be asked: {unseen}</Notice>
          )
        }
      </Loaded>
      {path !== "" && <Locks node={path} />}
      {row && <NodeSequence key={path} path={path} />}
    </>
  );
}

/** The statechart of the user's machine. If the node has never answered, the rest of the page says why. */
function UserChart({ path }: { path: string }) {
  const live = unknownIfStale(useReading("machine", { path, withCrash: true }));
  if (live.value === undefined) return null;
  return (
    <Loaded live={live}>
      {({ chart, active, status }) => <MachineChartCard chart={chart} active={active} tone={toneOfStatus(status)} />}
    </Loaded>
  );
}

/** A standby has no node that could be asked or restarted. */
function Standby({ row }: { row: TreeRow }) {
  return (
    <>
      <Heading
        title={row.path}
        note={
          <>
            <StateBadge row={row} />
            <Ancestors path={row.path} screen="node" />
          </>
        }
      />
      <Card title="Singleton" tools={<a href={href("tree", "", { q: "singleton" })}>Where singletons run</a>}>
        <div class="explanation padded">
          <Explanation kind="node" id={row.path} />
        </div>
      </Card>
    </>
  );
}

/** Its supervisor can start the node again, and nothing else is left to ask or to do. */
function Finished({ row }: { row: TreeRow }) {
  const { path } = row;
  return (
    <>
      <Heading
        title={path}
        note={
          <>
            <StateBadge row={row} />
            <Ancestors path={path} screen="node" />
          </>
        }
      >
        <Actions path={path} detail={null} />
      </Heading>
      <Card title="Explanation" tools={<a href={href("incidents", "", { path })}>Its incidents</a>}>
        <div class="explanation padded">
          <Explanation kind="node" id={path} />
        </div>
      </Card>
    </>
  );
}

function Actions({ path, detail }: { path: string; detail: NodeDetail | null }) {
  const actions: readonly NodeAction[] = detail
    ? [detail.hold ? "release" : "hold", "recover", "drain", "restart"]
    : ["restart"];
  return (
    <>
      {detail && <CommandButton path={path} operations={detail.operations} />}
      {actions.map((action) => (
        <ActionButton
          key={action}
          name={`node.${action}`}
          label={titled(action)}
          target={path}
          whyNot={detail?.whyNot[action]}
          params={{ path }}
        >
          <p>{MEANINGS[action]}</p>
        </ActionButton>
      ))}
    </>
  );
}

/** What only the node itself can tell. */
function Inside({ detail }: { detail: NodeDetail }) {
  return (
    <>
      <div class="columns">
        {detail.totals.children > 0 && <Children detail={detail} />}
        <Calls detail={detail} />
      </div>
      <Events detail={detail} />
    </>
  );
}

function Reported({ reported: { bytes, value } }: { reported: ShownReported }) {
  return (
    <Card title="Reported state">
      <div class="padded">
        {value ? <PayloadView payload={value} /> : <span class="muted">{unrevealedState(bytes)}</span>}
      </div>
    </Card>
  );
}

function Load({ row }: { row: TreeRow }) {
  return (
    <Stats
      of={[
        ["Nodes available", `${row.available} of ${row.nodes}`],
        ["Restarts", row.restarts],
        ["Running", row.running],
        ["Queued", row.queued, "warning"],
        ["Handled", row.handled],
        row.lagMs === 0 ? ["Lag", duration(0)] : ["Lag", duration(row.lagMs), "warning"],
      ]}
    />
  );
}

function About({ row, detail }: { row: TreeRow; detail: NodeDetail | null }) {
  return (
    <Facts
      of={{
        "In this state for": detail && duration(detail.atMs - detail.enteredAtMs),
        Epoch: epochText(row.epoch),
        Version: row.version,
        Process: detail && `${detail.process.hostname}, pid ${detail.process.pid}`,
        Serves: row.serves.filter(isOfApplication).join(", "),
        Machine: runsMachine(row) && <a href={href("machine", row.path)}>Its statechart, events and timers</a>,
        "Machine's state": row.machineState,
        Concurrency: detail?.concurrency,
        Strategy: detail?.children.some(({ supervision }) => supervision) && detail.strategy,
        "Last failure": detail?.failure,
      }}
    />
  );
}
