/** `fractal-tree live` */
import { WrongStateError } from "../../base/errors.js";
import type { Read } from "../../operations/observe/model.js";
import { payloadText } from "../../operations/observe/words.js";
import { parseArguments, TEXT } from "../usage.js";
import { read, timeOf } from "./list-page.js";
import { countText, machineLines } from "./machine-text.js";
import { type Columns, listOutputOf, printList, printRows, verbOf } from "./subcommands.js";
import { printLines, toJson } from "./text.js";
import { FailureWithFindings, printHelp, visit, VISIT_OPTIONS } from "./visit.js";

const USAGE = "usage: fractal-tree live kinds | list KIND | explain KIND ID | rooms KIND | members KIND ROOM";
const HELP = `Shows the live actors of all replicas.

  kinds                the kinds that have actors now, with the number in each state
  list KIND            the actors and their replicas, sorted by id
  explain KIND ID      the actor's state, timers, recent events and last crash, also if that has ended it (exit code 1).
                       Its context and the crash report (crash.value with --json) need revealPayloads at the replica
  rooms KIND           the 50 largest rooms
  members KIND ROOM    the room's members, sorted by id. Their meta needs revealPayloads at the replicas

  --state STATE        with list: only actors in this state, such as charging or charging.fast
  --limit N            with list and members: how many to list. Default: 50`;
const OPTIONS = { ...VISIT_OPTIONS, state: TEXT, limit: TEXT } as const;
const VERBS = {
  kinds: { words: [], flags: [] },
  list: { words: ["KIND"], flags: ["state", "limit"] },
  explain: { words: ["KIND", "ID"], flags: [] },
  rooms: { words: ["KIND"], flags: [] },
  members: { words: ["KIND", "ROOM"], flags: ["limit"] },
};

const KIND_COLUMNS: Columns<Read<"liveKinds">[number]> = {
  KIND: ({ kind }) => kind,
  REPLICAS: ({ byReplica }) => Object.keys(byReplica).length,
  ACTORS: ({ total }) => total,
  STATES: ({ byState }) => countText(byState),
};

const ACTOR_COLUMNS: Columns<Read<"liveActors">["items"][number]> = {
  ACTOR: ({ id }) => id,
  STATE: ({ state }) => state,
  REPLICA: ({ replica }) => replica,
  STARTED: ({ startedAtMs }) => timeOf({ atMs: startedAtMs }),
};

const ROOM_COLUMNS: Columns<Read<"liveRooms">["items"][number]> = {
  ROOM: ({ room }) => room,
  MEMBERS: ({ members }) => members,
};

const MEMBER_COLUMNS: Columns<Read<"liveRoom">["items"][number]> = {
  MEMBER: ({ id }) => id,
  META: ({ meta }) => payloadText(meta),
};

export async function live(args: readonly string[]): Promise<number> {
  const { flags, words } = parseArguments(args, OPTIONS, { usage: USAGE, wordsMax: 3 });
  if (flags.help === true) return printHelp(USAGE, HELP);
  const verb = verbOf(VERBS, { flags, words }, USAGE);
  const [, kind = "", id = ""] = words;
  const output = listOutputOf(flags, USAGE);
  return visit({ flags, usage: USAGE }, async (here) => {
    if (verb === "kinds") return printRows(flags, await read(here, "liveKinds", {}), KIND_COLUMNS);
    if (verb === "list") {
      return printList(output, ACTOR_COLUMNS, async ({ limit }, last) => {
        const { items, next } = await read(here, "liveActors", { kind, state: flags.state, after: last?.id, limit });
        return { items, hasMore: next !== null };
      });
    }
    if (verb === "rooms") return printRows(flags, (await read(here, "liveRooms", { kind })).items, ROOM_COLUMNS);
    if (verb === "members") {
      return printList(output, MEMBER_COLUMNS, async ({ limit }, last) => {
        const { items, next } = await read(here, "liveRoom", { kind, room: id, after: last?.id, limit });
        return { items, hasMore: next !== null };
      });
    }
    const actor = await read(here, "liveActor", { kind, id, withCrash: true });
    const absence = new WrongStateError(`no replica runs the live actor ${kind} ${id}`);
    if (actor === null) throw absence;
    const { chart: _, ...facts } = actor;
    const lines = machineLines(`${kind} ${id} on ${actor.replica}`, facts);
    if (actor.absence !== undefined) throw new FailureWithFindings(absence, lines, facts);
    printLines(flags.json === true ? [toJson(facts)] : lines);
  });
}
