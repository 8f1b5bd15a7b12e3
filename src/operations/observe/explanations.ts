/** Why something does not go on, for each kind of thing that can wait. */
import type { BarrierDescription } from "../../../machines/barriers/requests.js";
import type { LockDescription } from "../../../machines/locks/requests.js";
import { barriers } from "../../coordination/barriers/barriers.js";
import { elections } from "../../coordination/elections/elections.js";
import { locks } from "../../coordination/locks/locks.js";
import { heirsOf } from "./agreement.js";
import { explainNode } from "./node-explanation.js";
import type { ShownReported } from "./nodes.js";
import { param } from "./params.js";
import { retryWarning } from "./runs/retry-warning.js";
import { reading, type Source } from "./source.js";
import { describeTask, shownCheckpoints } from "./tasks.js";
import { holdOf, type Owned } from "./words.js";
import { describeGroup, keptFilesLines } from "./workstreams.js";

export interface Explanation {
  /** For people. */
  readonly lines: readonly string[];
  /** What they were made from. */
  readonly facts: unknown;
  /** A node's reported state. It is not among the lines, because the rules for payloads apply to it. */
  readonly reported?: ShownReported;
}

const EXPLAIN = {
  node: (source: Source, path: string): Promise<Explanation> => explainNode(source, path),

  async task(source: Source, id: string): Promise<Explanation> {
    const facts = await describeTask(source, id);
    const failures = facts.failures.map(({ worker, message }) => `failed at ${worker}: ${message}`);
    const { attempts, interruptions } = facts;
    const counts =
      attempts + interruptions === 0 ? [] : [`failed attempts: ${attempts}, interruptions: ${interruptions}`];
    const fairKey = facts.fairKey === undefined ? [] : [`fair key: ${facts.fairKey}`];
    const { checkpoints } = shownCheckpoints(facts);
    const stored = checkpoints === undefined ? [] : [`checkpoints: ${checkpoints.join(", ")}`];
    return { facts, lines: [facts.explanation, ...startedBy(facts), ...fairKey, ...counts, ...stored, ...failures] };
  },

  async lock({ endpoint, within }: Source, name: string): Promise<Explanation> {
    const facts = await locks(endpoint).describe(name, within);
    return { facts, lines: linesOfLock(facts) };
  },

  async barrier({ endpoint, within }: Source, name: string): Promise<Explanation> {
    const facts = await barriers(endpoint).describe(name, within);
    return { facts, lines: linesOfBarrier(facts) };
  },

  async election({ endpoint, within }: Source, name: string): Promise<Explanation> {
    const facts = await elections(endpoint).describe(name, within);
    const { leader } = facts;
    if (leader === null) return { facts, lines: [`election ${name} has no candidates`] };
    const leads = `${leader.candidate} leads ${name} (token ${leader.token}) until it resigns or its lease ends`;
    const wait = heirsOf(facts).map(
      (each) => `${each.candidate} is a candidate (priority ${each.priority}) ${since(each.sinceMs)}`,
    );
    return { facts, lines: [leads, ...wait] };
  },

  async group(source: Source, name: string): Promise<Explanation> {
    const facts = await describeGroup(source, name);
    return {
      facts,
      lines: [
        facts.explanation,
        ...facts.streams.map(({ id, explanation }) => `${id}: ${explanation}`),
        ...keptFilesLines(facts),
      ],
    };
  },

  async run({ runs }: Source, id: string): Promise<Explanation> {
    const flows = await runs();
    const facts = await flows.explain(id);
    const hold = facts.status === "paused" ? await holdOfRun(flows, id) : [];
    const { warning = "", withKeptKeys = "", toCheck } = facts.status === "failed" ? await retryWarning(flows, id) : {};
    return {
      facts,
      lines: [
        facts.explanation,
        ...startedBy(facts),
        ...hold,
        ...facts.steps.map((step) => `${step.id}: ${step.explanation}`),
        ...(warning === "" ? [] : [`in a retry, ${warning}`]),
        ...(toCheck === undefined
          ? []
          : [`a retry needs --step ${toCheck.join(",")}: check the effect first, and reverse it if it happened`]),
        ...(withKeptKeys === "" ? [] : [`in a retry with --keep-keys, ${withKeptKeys}`]),
      ],
    };
  },
} as const;

export type Kind = keyof typeof EXPLAIN;

export const KINDS = Object.keys(EXPLAIN) as readonly Kind[];

export const EXPLANATION_READINGS = {
  explain: reading({ kind: param.oneOf(KINDS), id: param.text }, (source, { kind, id }) => EXPLAIN[kind](source, id)),
};

const since = (ms: number): string => `since ${new Date(ms).toISOString()}`;

function startedBy({ actor, isAwaited }: Owned): readonly string[] {
  const owner = actor === undefined ? "a workflow step" : `the actor ${actor.kind} ${actor.id}`;
  if (isAwaited === undefined) return actor === undefined ? [] : [`started by ${owner}`];
  return [`started by ${owner}, which ${isAwaited ? "waits" : "no longer waits"} for it`];
}

/** The latest versions of a run, in which its hold is looked for. */
const HOLD_VERSIONS = 100;

async function holdOfRun(flows: Awaited<ReturnType<Source["runs"]>>, id: string): Promise<readonly string[]> {
  const from = Math.max(1, (await flows.get(id)).version - HOLD_VERSIONS + 1);
  const changes = await flows.history(id, { from, limit: HOLD_VERSIONS });
  return changes
    .flatMap(({ events, atMs }) => events.map((event) => ({ ...event, atMs })))
    .filter(({ type }) => type === "run.paused" || type === "run.rolledBack")
    .slice(-1)
    .map(
      ({ by = "an unknown caller", reason = "", atMs }) =>
        `it is held ${holdOf({ by, reason, atMs })}: release it to let steps start`,
    );
}

function linesOfBarrier({
  name,
  state,
  arrived,
  expected,
  parent,
  present,
  missing,
}: BarrierDescription): readonly string[] {
  return [
    `${name}: ${arrived} of ${expected} have arrived`,
    state === "complete" ? `they wait until the barrier ${parent} is released` : "",
    missing.length > 0 ? `missing: ${missing.join(", ")}` : "",
    present.length > 0 ? `arrived: ${present.join(", ")}` : "",
  ].filter(Boolean);
}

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
