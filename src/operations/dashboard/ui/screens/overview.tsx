/** The first screen of an application of `startApp`: what needs attention, and the replicas by host name. */
import type { Concern } from "../../../observe/attention.js";
import { toneOfNode } from "../../../observe/words.js";
import { useReading } from "../api.js";
import { count, withLocalTimes } from "../format.js";
import { Badge, Card, Heading, Table } from "../parts/layout.js";
import { StateBadge, titled, troubleOf } from "../parts/node-state.js";
import { Name } from "../parts/services.js";
import { href, type Route } from "../router.js";
import { whyStale } from "../stream.js";
import { type Entry, replicaPool } from "../tree.js";
import { TreeScreen } from "./tree.js";

/** This screen stays open for long, and its checks cost the root and the storage some work. */
const PAUSE_MS = 5_000;
const TONES = { failed: "bad", blocked: "bad", paused: "warning", unknown: "warning" } as const;

export function FirstScreen(route: Route) {
  const pool = replicaPool();
  if (pool === undefined) return <TreeScreen {...route} />;
  return (
    <>
      <Heading title="Overview" note={pool.parentPath} />
      <Attention pool={pool} />
      <Card title="Replicas">
        <Table
          rows={pool.children}
          keyOf={({ id }) => id}
          empty="No replica is running."
          columns={{
            Host: ({ id, row }) => <Name of={hostOf(id)} link={href("node", row.path)} />,
            State: ({ row }) => <StateBadge row={row} />,
            Version: ({ row }) => row.version || "–",
            "Calls running": ({ row }) => count(row.running),
            Problem: ({ row }) => troubleOf(row) || "–",
          }}
        />
      </Card>
    </>
  );
}

/** `memberPath` adds a random ending to the host name. */
function hostOf(id: string): string {
  return id.replace(/-[\da-f]{8}$/, "");
}

function Attention({ pool }: { pool: Entry }) {
  const { value, failure } = useReading("attention", {}, PAUSE_MS);
  const concerns = [...replicaConcerns(pool), ...(value ?? [])];
  const whyUnknown = whyStale.value || pool.row.unseen || failure?.message;
  if (whyUnknown) concerns.unshift({ state: "unknown", text: `Not up to date: ${whyUnknown}`, link: ["incidents"] });
  return (
    <Card title="Needs attention">
      {concerns.map(({ state, text, link: [screen, id, query] }) => (
        <div key={text} class="concern">
          <Badge tone={TONES[state]}>{titled(state)}</Badge>
          <a href={href(screen, id, query)}>{withLocalTimes(text)}</a>
        </div>
      ))}
      {concerns.length === 0 && (
        <p class="empty" aria-busy={value === undefined || undefined}>
          {value === undefined ? "Loading…" : <Badge tone="good">Nothing needs attention</Badge>}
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
