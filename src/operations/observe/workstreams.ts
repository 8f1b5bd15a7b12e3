/** Groups of workstreams. */
import { MERGE_FAILED } from "../../../machines/workstreams/convergence.js";
import type { GroupEvent, GroupStatus, GroupSummary } from "../../../machines/workstreams/requests.js";
import { type WorkstreamState, workstreamTable } from "../../../machines/workstreams/workstream.js";
import { WrongStateError } from "../../base/errors.js";
import { workstreams } from "../../workstreams/workstreams.js";
import { described, mapped, tally, windowOf } from "./lists.js";
import { param, WINDOW } from "./params.js";
import { payload } from "./payloads.js";
import { reading, serviceAction, type Source } from "./source.js";
import { signedBy } from "./words.js";

const GROUP_STATES = ["running", "converged", "failed", "cancelled"] as const;
const STREAM_STATES = (Object.keys(workstreamTable) as readonly WorkstreamState[]).toReversed();

/** The latest changes of a shared state that can be looked through. */
const CHANGES_MAX = 200;
/** Ten times what a host keeps by default: a busy group would keep its reader going for ever. */
const EVENTS_MAX = 10_000;

/** How long an answer is kept for each stream or change in it, each of which may have been a question to the root. */
const KEPT_MS = 20;

export const GROUP_READINGS = {
  /** Those that run come first, then the latest. */
  groups: reading(
    { state: param.optional(param.oneOf(GROUP_STATES)), ...WINDOW },
    async (source, { state, ...range }) => {
      const all = await workstreams(source.endpoint).list();
      const wanted = all.filter((group) => group.state === (state ?? group.state)).toSorted(byUrgency);
      const window = await described(windowOf(wanted, range), ({ name }) => describeGroup(source, name));
      return {
        ...mapped(window, ({ streams, conflicts, ...group }) => ({
          ...group,
          streams: streams.length,
          conflicts: conflicts.length,
        })),
        counts: tally(
          GROUP_STATES,
          all.map((group) => group.state),
        ),
      };
    },
  ),

  group: reading({ id: param.text }, async (source, { id }) => {
    const contentions = await (await workstreams(source.endpoint).get(id)).contentions();
    return { ...(await describeGroup(source, id)), contentions };
  }),

  /** The latest first. */
  "group.events": reading({ id: param.text, ...WINDOW }, async (source, { id, ...range }) => {
    const events = await source.memo.get(
      ["group.events", id],
      () => eventsOf(source, id),
      ({ length }) => 2 * length,
    );
    return windowOf(events.toReversed(), range);
  }),

  /** The change log of its shared state, the latest first. */
  "group.changes": reading({ id: param.text, ...WINDOW }, async ({ endpoint, memo }, { id, ...range }) => {
    const load = async () => (await workstreams(endpoint).get(id)).state.changeLog({ limit: CHANGES_MAX });
    const changes = await memo.get(["group.changes", id], load, ({ length }) => KEPT_MS * length);
    return mapped(windowOf(changes.toReversed(), range), (change) => ({
      ...change,
      value: payload(change.value, change.key),
    }));
  }),
};

const TARGET = { id: param.text, reason: param.optional(param.text) };

/** `yes` allows it to delete unmerged files. */
export const GROUP_REMOVAL = serviceAction(
  { ...TARGET, yes: param.optional(param.flag) },
  {
    check: ({ endpoint }, { id }) => workstreams(endpoint).get(id),
    async run({ endpoint }, { id, yes = false }) {
      const group = await workstreams(endpoint).get(id);
      const { keptFiles } = await group.status();
      if (keptFiles !== undefined && !yes) {
        const loss = `removing group ${id} would delete its unmerged files in ${keptFiles.folder}`;
        throw new WrongStateError(`${loss}: copy those that you need, and then add --yes`);
      }
      await group.remove();
      const files = keptFiles === undefined ? "" : `; a worker of its streams will delete ${keptFiles.folder}`;
      return { effect: `group ${id} is removed${files}` };
    },
  },
);

export const GROUP_ACTIONS = {
  "group.cancel": serviceAction(TARGET, {
    check: (source, { id }) => refuseCancelUnless("running", source, id),
    async run(source, { id, reason }, who) {
      await (await workstreams(source.endpoint).get(id)).cancel(signedBy(who, reason));
      await refuseCancelUnless("cancelled", source, id);
      return { effect: `group ${id} is cancelled; what has converged stays` };
    },
  }),

  "group.retryMerge": serviceAction(
    { ...TARGET, lastWins: param.optional(param.flag, false) },
    {
      async check(source, { id }) {
        if (!(await describeGroup(source, id)).hasFailedMerge)
          throw new WrongStateError(`group ${id} has no merge to retry`);
      },
      async run({ endpoint, within }, { id, lastWins }) {
        await (await workstreams(endpoint).get(id)).retryMerge({ ...within, lastWins });
        return { effect: `group ${id} merges again` };
      },
    },
  ),

  "group.remove": GROUP_REMOVAL,
};

async function refuseCancelUnless(wanted: GroupSummary["state"], { endpoint }: Source, id: string): Promise<void> {
  const { state } = await (await workstreams(endpoint).get(id)).status();
  if (state !== wanted) throw new WrongStateError(`cannot cancel group ${id}: it is ${state} already`);
}

export async function describeGroup({ endpoint, memo }: Source, name: string) {
  const load = async () => (await workstreams(endpoint).get(name)).status();
  const group = await memo.get(["group", name], load, ({ streams }) => KEPT_MS * streams.length);
  return {
    ...group,
    streams: group.streams.map((stream) => ({ ...stream, status: payload(stream.status) })),
    counts: tally(
      STREAM_STATES,
      group.streams.map(({ state }) => state),
    ),
    hasFailedMerge: group.state === "failed" && group.explanation.startsWith(MERGE_FAILED),
    actions: group.state === "running" ? ["group.cancel" as const] : [],
  };
}

/** Says where the unmerged files of a failed group are, and how to merge them after a conflict. */
export function keptFilesLines({
  keptFiles,
  conflicts,
}: Pick<GroupStatus, "keptFiles" | "conflicts">): readonly string[] {
  if (keptFiles === undefined) return [];
  const until = new Date(keptFiles.untilMs).toISOString().replace(/\.\d+/, "");
  const place = `unmerged files are kept in ${keptFiles.folder} until ${until}, unless a new group needs this one's name or place`;
  const remedy =
    "to merge them, copy the versions that you need, call retryMerge({ lastWins: true }), and then edit the conflicting files";
  return conflicts.length === 0 ? [place] : [place, remedy];
}

async function eventsOf({ endpoint }: Source, name: string): Promise<readonly GroupEvent[]> {
  const events: GroupEvent[] = [];
  for await (const event of (await workstreams(endpoint).get(name)).events())
    if (events.push(event) >= EVENTS_MAX) break;
  return events;
}

function byUrgency(one: GroupSummary, other: GroupSummary): number {
  return Number(other.state === "running") - Number(one.state === "running") || other.sinceMs - one.sinceMs;
}
