/** What needs an operator: what the server's checks have found, and what the live tree shows. */
import { nodeProblems } from "../../../../observe/problems/nodes.js";
import type { Problem } from "../../../../observe/problems/problem.js";
import { withLocalTimes } from "../../format.js";
import { nowMs } from "../../clock.js";
import { Badge, Card } from "../../parts/layout.js";
import { titled } from "../../parts/node-state.js";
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
  warning: "warning",
  unknown: "warning",
} as const;

export function Attention({ pool }: { pool: Entry }) {
  const { value, failure } = useOverviewReading("attention", {});
  const incidents = useOverviewReading("incidents", {});
  const rows = flatten(tree.value.top ?? pool).map(({ row }) => row);
  const found = [...nodeProblems(rows, incidents.value ?? [], nowMs(), value), ...(value ?? [])];
  const problems = found.toSorted((one, other) => Number(isSevere(other)) - Number(isSevere(one)));
  const whyUnknown = whyStale.value || pool.row.unseen || (failure ?? incidents.failure)?.message;
  if (whyUnknown) problems.unshift(outOfDate(whyUnknown));
  const isLoading = value === undefined || incidents.value === undefined;
  return (
    <Card title="Needs attention">
      {problems.map(({ state, text, remedy, link: [screen, id, query] }) => (
        // The key has no counts, so that a link keeps the focus while they change.
        <div key={href(screen, id, query) + text.replaceAll(/\d/g, "")} class="concern">
          <Badge tone={TONES[state]}>{titled(state)}</Badge>
          <div class="advice">
            <a href={href(screen, id, query)}>{withLocalTimes(text)}</a>
            <span class="muted remedy">{withLocalTimes(remedy)}</span>
          </div>
        </div>
      ))}
      {problems.length === 0 && (
        <p class="concern muted" aria-busy={isLoading || undefined}>
          {isLoading ? "Loading…" : <Badge tone="good">Nothing needs attention</Badge>}
        </p>
      )}
    </Card>
  );
}

function isSevere({ state }: Problem): boolean {
  return TONES[state] === "bad";
}

function outOfDate(why: string): Problem {
  return {
    state: "unknown",
    text: `Not up to date: ${why}`,
    remedy: "this list may be incomplete",
    link: ["incidents"],
  };
}
