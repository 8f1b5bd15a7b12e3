/** The live tree of an application: its root, the replicas, and their children and live actors. */
import type { Read } from "../../../../observe/model.js";
import { counted, toneOfNode, troubleOf } from "../../../../observe/words.js";
import { count } from "../../format.js";
import { Badge, Card, type Parent } from "../../parts/layout.js";
import { StateBadge } from "../../parts/node-state.js";
import { Name } from "../../parts/services.js";
import { href } from "../../router.js";
import { type Entry, flatten, tree } from "../../tree.js";
import { useOverviewReading } from "./pace.js";

/** Of more siblings, those in trouble are drawn first. The tree's own screen has all. */
const SIBLINGS_MAX = 6;
const DEPTH_MAX = 3;

export function ReplicaTree({ pool, liveKinds }: { pool: Entry; liveKinds: Read<"liveKinds"> }) {
  const host = useOverviewReading("host", {});
  const top = tree.value.top as Entry;
  const rootId = host.failure ? undefined : rootIdOf(pool, host.value);
  const replicas = firstOf(pool.children, rootId);
  return (
    <Card title="Tree" tools={<a href={href("tree")}>All nodes</a>}>
      <div class="outline">
        <Node entry={top}>
          <span class="muted">{counted(pool.children.length, "replica")}</span>
        </Node>
        <ul>
          {replicas.map((replica) => (
            <li key={replica.id}>
              <Node entry={replica}>
                {replica.id === rootId && <Badge tone="active">Root</Badge>}
                {replica.row.version && <span class="chip">{replica.row.version}</span>}
              </Node>
              <ul>
                <Children of={replica} depth={1} />
                <LiveActors of={liveKinds} replica={replica.row.path} />
              </ul>
            </li>
          ))}
          <More of={pool} shown={replicas.length} />
          <Children of={{ ...top, children: top.children.filter((child) => child !== pool) }} depth={1} />
        </ul>
      </div>
    </Card>
  );
}

/** A replica holds the log under its id, except on a storage that only one process can use. */
function rootIdOf({ children }: Entry, host: Read<"host"> | undefined): string | undefined {
  const holder = children.find(({ id }) => id === host?.holder);
  return (holder ?? (host && children.length === 1 ? children[0] : undefined))?.id;
}

function isUnwell(entry: Entry): boolean {
  return flatten(entry).some(({ row }) => toneOfNode(row) !== "good");
}

function runsSingleton(entry: Entry): boolean {
  return flatten(entry).some(({ row }) => row.singleton === "active");
}

/** Keeps their order. */
function firstOf(siblings: readonly Entry[], rootId?: string): readonly Entry[] {
  if (siblings.length <= SIBLINGS_MAX) return siblings;
  const wanted = [
    ...siblings.filter(({ id }) => id === rootId),
    ...siblings.filter(isUnwell),
    ...siblings.filter(runsSingleton),
    ...siblings,
  ];
  const first = new Set([...new Set(wanted)].slice(0, SIBLINGS_MAX));
  return siblings.filter((entry) => first.has(entry));
}

function Node({ entry: { id, row }, children }: Parent & { entry: Entry }) {
  return (
    <div class="branch" title={troubleOf(row)}>
      <Name of={id} link={href("node", row.path)} />
      {children}
      {row.singleton && <span class="chip">singleton</span>}
      {row.restarts > 0 && <span class="muted">{counted(row.restarts, "restart")} in all</span>}
      {row.draining && <span class="muted">draining</span>}
      {row.held && <span class="muted">held</span>}
      <StateBadge row={row} />
    </div>
  );
}

function Children({ of, depth }: { of: Entry; depth: number }) {
  const shown = depth > DEPTH_MAX ? [] : firstOf(of.children);
  return (
    <>
      {shown.map((child) => (
        <li key={child.id}>
          <Node entry={child} />
          {child.children.length > 0 && (
            <ul>
              <Children of={child} depth={depth + 1} />
            </ul>
          )}
        </li>
      ))}
      <More of={of} shown={shown.length} />
    </>
  );
}

function More({ of: { row, children }, shown }: { of: Entry; shown: number }) {
  if (shown === children.length) return null;
  return (
    <li>
      <div class="branch">
        <a href={href("tree", row.path)}>{count(children.length - shown)} more</a>
      </div>
    </li>
  );
}

function LiveActors({ of, replica }: { of: Read<"liveKinds">; replica: string }) {
  const kinds = of.filter(({ byReplica }) => byReplica[replica]);
  return (
    <>
      {kinds.map(({ kind, byReplica }) => (
        <li key={kind}>
          <div class="branch">
            <Name of={kind} screen="live-actors" />
            <span class="muted">
              {count(byReplica[replica] ?? 0)} live {byReplica[replica] === 1 ? "actor" : "actors"}
            </span>
          </div>
        </li>
      ))}
    </>
  );
}
