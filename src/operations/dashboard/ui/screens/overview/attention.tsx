/** What needs an operator: what the server's checks have found, and what the live tree shows. */
import type { Incident } from "../../../../../tree/protocol/incident.js";
import type { Concern } from "../../../../observe/attention.js";
import { singletonsRunningNowhere, toneOfNode } from "../../../../observe/words.js";
import { duration, withLocalTimes } from "../../format.js";
import { Badge, Card } from "../../parts/layout.js";
import { titled, troubleOf } from "../../parts/node-state.js";
import { href } from "../../router.js";
import { whyStale } from "../../stream.js";
import { type Entry, flatten, tree } from "../../tree.js";
import { useOverviewReading } from "./pace.js";

const TONES = {
  failed: "bad",
  blocked: "bad",
  paused: "warning",
  retrying: "warning",
  slow: "warning",
  unknown: "warning",
} as const;
/** A child that has failed so often within this time is crashing, even if it runs at present. */
const CRASHES = { min: 2, withinMs: 300_000 };
const CHILDREN_MAX = 5;
const CAUSE_LENGTH_MAX = 200;

export function Attention({ pool }: { pool: Entry }) {
  const { value, failure } = useOverviewReading("attention", {});
  const incidents = useOverviewReading("incidents", {});
  const concerns = [
    ...replicaConcerns(pool),
    ...singletonConcerns(pool),
    ...childConcerns(pool, incidents.value ?? []),
    ...(value ?? []),
  ];
  const whyUnknown = whyStale.value || pool.row.unseen || (failure ?? incidents.failure)?.message;
  if (whyUnknown) concerns.unshift({ state: "unknown", text: `Not up to date: ${whyUnknown}`, link: ["incidents"] });
  const isLoading = value === undefined || incidents.value === undefined;
  return (
    <Card title="Needs attention">
      {concerns.map(({ state, text, link: [screen, id, query] }) => (
        // The key has no counts, so that a link keeps the focus while they change.
        <div key={href(screen, id, query) + text.replaceAll(/\d/g, "")} class="concern">
          <Badge tone={TONES[state]}>{titled(state)}</Badge>
          <a href={href(screen, id, query)}>{withLocalTimes(text)}</a>
        </div>
      ))}
      {concerns.length === 0 && (
        <p class="concern muted" aria-busy={isLoading || undefined}>
          {isLoading ? "Loading…" : <Badge tone="good">Nothing needs attention</Badge>}
        </p>
      )}
    </Card>
  );
}

function replicaConcerns({ children }: Entry): readonly Concern[] {
  if (children.length === 0) return [{ state: "blocked", text: "No replica is running", link: ["incidents"] }];
  return children
    .filter(({ row }) => toneOfNode(row) !== "good")
    .map(({ id, row }) => ({
      state: toneOfNode(row) === "bad" ? "failed" : "blocked",
      text: `Replica ${id}: ${troubleOf(row) || row.state.toLowerCase()}`,
      link: ["node", row.path],
    }));
}

function singletonConcerns(pool: Entry): readonly Concern[] {
  return singletonsRunningNowhere(flatten(pool).map(({ row }) => row)).map((id) => ({
    state: "blocked",
    text: `Singleton ${id} runs on no replica`,
    link: ["tree", "", { q: `singleton .${id}` }],
  }));
}

/** The supervised children of the replicas and of the root, at any depth. */
function childConcerns(pool: Entry, incidents: readonly Incident[]): readonly Concern[] {
  const sinceMs = Date.now() - CRASHES.withinMs;
  const recent = incidents.filter(({ kind, atMs }) => kind === "restart" && atMs >= sinceMs);
  const restarts = Map.groupBy(recent, ({ path }) => path);
  const ofRoot = tree.value.top?.children.filter((child) => child !== pool) ?? [];
  const children = [...pool.children.flatMap((replica) => replica.children), ...ofRoot];
  const concerns = children
    .flatMap((child) => flatten(child))
    .flatMap((entry) => childConcern(pool, entry, restarts.get(entry.row.path) ?? []));
  if (concerns.length <= CHILDREN_MAX + 1) return concerns;
  const text = `${concerns.length - CHILDREN_MAX} more children fail`;
  return [...concerns.slice(0, CHILDREN_MAX), { state: "failed", text, link: ["tree"] }];
}

function childConcern(pool: Entry, { row }: Entry, restarts: readonly Incident[]): readonly Concern[] {
  const [replica, ...below] = row.path.slice(pool.row.path.length + 1).split(".");
  const name = row.path.startsWith(`${pool.row.path}.`) ? `${below.join(".")} of ${replica}` : row.path;
  const link = ["node", row.path] as const;
  if (restarts.length >= CRASHES.min) {
    const cause = restarts
      .at(-1)
      ?.text.replace(/^restarts[^:]*: /, "")
      .slice(0, CAUSE_LENGTH_MAX);
    const text = `Child ${name} has restarted ${restarts.length} times in ${duration(CRASHES.withinMs)}: ${cause}`;
    return [{ state: "failed", text, link }];
  }
  return toneOfNode(row) === "bad"
    ? [{ state: "failed", text: `Child ${name}: ${troubleOf(row) || "failed"}`, link }]
    : [];
}
