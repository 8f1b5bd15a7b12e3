/** Why something does not go on, for each kind of thing that can wait. */
import type { TreeRow } from "../../index.js";
import { parentPath, pathBelow } from "../../protocol/path.js";
import { type LockDescription, locks, tasks, workstreams } from "../../services.js";
import { stateOf } from "./text.js";
import type { Visit } from "./visit.js";

export interface Explanation {
  /** For people. */
  readonly lines: readonly string[];
  /** What they were made from. */
  readonly facts: unknown;
}

export const EXPLAIN = {
  async node(visit: Visit, path: string): Promise<Explanation> {
    const facts = await rowsAbout(visit, path);
    const told = facts.filter((row, at) => at === 0 || troublesOf(row).length > 0 || row.state !== "SYNCHRONIZED");
    const lines = told.map((row) => [`${row.path} is ${stateOf(row)}`, ...troublesOf(row)].join("; "));
    return { facts, lines: facts[0]?.path === path ? lines : [`${path} is not to be seen from the root`, ...lines] };
  },

  async task({ client }: Visit, id: string): Promise<Explanation> {
    const facts = await tasks(client).explain(id);
    const failures = facts.failures.map(({ worker, message }) => `failed at ${worker}: ${message}`);
    return { facts, lines: [facts.explanation, ...failures] };
  },

  async lock({ client, within }: Visit, name: string): Promise<Explanation> {
    const facts = await locks(client).describe(name, within);
    return { facts, lines: linesOfLock(facts) };
  },

  async group({ client }: Visit, name: string): Promise<Explanation> {
    const facts = await (await workstreams(client).get(name)).status();
    return {
      facts,
      lines: [facts.explanation, ...facts.streams.map(({ id, explanation }) => `${id}: ${explanation}`)],
    };
  },

  async run({ runs }: Visit, id: string): Promise<Explanation> {
    const facts = await (await runs()).explain(id);
    return { facts, lines: [facts.explanation, ...facts.steps.map((step) => `${step.id}: ${step.explanation}`)] };
  },
} as const;

export type Kind = keyof typeof EXPLAIN;

/** The node as its parent sees it, and all below it; or else the nearest ancestor that can be seen. */
async function rowsAbout({ client, within }: Visit, path: string): Promise<readonly TreeRow[]> {
  const rows = await client.tree(client.root, { ...within, timeoutMs: Math.ceil(within.timeoutMs / 2) });
  const below = rows.filter((row) => pathBelow(path, row.path) !== null);
  return below.length > 0
    ? below
    : rows.filter((row) => pathBelow(row.path, parentPath(path) ?? "") !== null).slice(-1);
}

function troublesOf({ problem, unseen, queued, running, lagMs, draining }: TreeRow): readonly string[] {
  return [
    problem,
    unseen,
    queued > 0 ? `${queued} commands wait while ${running} handlers run` : "",
    lagMs > 0 ? `its sign of life is ${lagMs} ms overdue` : "",
    draining ? "it takes no new commands" : "",
  ].filter(Boolean);
}

const since = (ms: number): string => `since ${new Date(ms).toISOString()}`;

function linesOfLock({ name, holders, held, queue, waiting }: LockDescription): readonly string[] {
  return [
    `${name}: ${held} holding, ${waiting} waiting`,
    ...holders.map(
      ({ caller, mode, token, sinceMs }) => `${caller} holds it (${mode}, token ${token}) ${since(sinceMs)}`,
    ),
    ...queue.map(({ caller, mode, sinceMs, blocker }) => {
      const behind = blocker === null ? "" : `, behind ${blocker.caller} at ${blocker.lock}`;
      return `${caller} waits (${mode}) ${since(sinceMs)}${behind}`;
    }),
  ];
}
