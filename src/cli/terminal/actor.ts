/** `fractal-tree actor` */
import type { Done, Read, ReadingParams } from "../../operations/observe/model.js";
import { readJsonInput } from "../json-input.js";
import { FLAG, parseArguments, TEXT, TEXTS, wholeNumber } from "../usage.js";
import { explainActor } from "./actor-explanation.js";
import { printHistory } from "./actor-history.js";
import { withCommands } from "./advice.js";
import { read, timeOf } from "./list-page.js";
import { countText } from "./machine-text.js";
import {
  type Columns,
  type ListOutput,
  listOutputOf,
  printAction,
  printList,
  printRows,
  VERB_OPTIONS,
  verbOf,
} from "./subcommands.js";
import { printable, printLines, toJson } from "./text.js";
import { printHelp, visit, type Visit, visitInBulk } from "./visit.js";

const USAGE =
  "usage: fractal-tree actor kinds | list KIND | explain KIND ID | history KIND ID | send KIND ID TYPE [INPUT] | resume KIND ID|--all | delete KIND ID|--all | migrate KIND | dead-letters KIND";
const HELP = `Lists and controls durable actors.

  kinds                the kinds, with their hosts and the number of actors in each state
  list KIND            the actors that match the filter, sorted by id
  explain KIND ID      the actor's state, context, timers and recent events, and what has failed
  history KIND ID      the actor's steps, oldest first, if its kind has the option history
  send KIND ID TYPE    sends an event. INPUT has its other fields as a JSON object, or is - to read them from stdin
  resume KIND ID|--all continues a paused actor, or all paused actors that match the filter
  delete KIND ID|--all deletes an actor, or all actors that match the filter, for good
  migrate KIND         migrates all unfinished actors of older versions now, so that added timers fire
  dead-letters KIND    the messages between actors that were given up, newest first; at most 200

  --state STATE        filter: such as unpaid or paid.packing
  --status STATUS      filter: active, paused or done
  --index NAME=VALUE   filter: a field of the kind's index. Repeat it for more fields
  --updated-since TIME   filter: last changed at or after this time, such as 2026-03-01 or 2026-03-01T08:00Z
  --updated-before TIME  filter: last changed before this time
  --all                acts on every actor that matches the filter, which must not be empty
  --per-second-max N   with --all and migrate: the most actors that are changed in a second. Default: 1000
  --limit N            how many to list. Default: 50
  --after REVISION     with history: only later steps
  --previous N         with history: 1 for the deleted actor that had the id before, 2 for the one before that
  --discard            with resume: drops the timer or message that paused the actor
  --reason TEXT        recorded with resume, delete and migrate

Each send is a new event, so check with explain before you repeat one that timed out. With an ID, --discard fails unless
a timer or message has paused the actor. A date without a time means midnight UTC. --all and migrate exit with 1 if an
actor fails.`;
const FILTER_OPTIONS = { state: TEXT, status: TEXT, index: TEXTS, "updated-since": TEXT, "updated-before": TEXT };
const BULK_OPTIONS = { all: FLAG, "per-second-max": TEXT };
const OPTIONS = { ...VERB_OPTIONS, ...FILTER_OPTIONS, ...BULK_OPTIONS, after: TEXT, previous: TEXT, discard: FLAG };
const FILTER = Object.keys(FILTER_OPTIONS);
const OF_MANY = { words: ["KIND", "[ID]"], flags: ["per-second-max", "reason"], filter: FILTER, needsFilter: true };
const VERBS = {
  kinds: { words: [], flags: [] },
  list: { words: ["KIND"], flags: [...FILTER, "limit"] },
  explain: { words: ["KIND", "ID"], flags: [] },
  history: { words: ["KIND", "ID"], flags: ["after", "previous", "limit"] },
  send: { words: ["KIND", "ID", "TYPE", "[INPUT]"], flags: [] },
  resume: { ...OF_MANY, flags: [...OF_MANY.flags, "discard"] },
  delete: OF_MANY,
  migrate: { words: ["KIND"], flags: OF_MANY.flags },
  "dead-letters": { words: ["KIND"], flags: ["limit"] },
};

type Flags = ReturnType<typeof parseArguments<typeof OPTIONS>>["flags"];

const KIND_COLUMNS: Columns<Read<"actorKinds">[number]> = {
  KIND: ({ kind }) => kind,
  HOSTS: ({ hosts }) => hosts.length,
  ACTORS: ({ counts }) => counts?.total,
  PAUSED: ({ counts }) => counts?.byStatus.paused,
  DONE: ({ counts }) => counts?.byStatus.done,
  "STATES OR PROBLEM": ({ counts, problem }) => (counts === null ? problem : countText(counts.byState)),
};

const ACTOR_COLUMNS: Columns<Read<"actors">["items"][number]> = {
  ACTOR: ({ id }) => id,
  STATUS: ({ status }) => status,
  STATE: ({ state }) => state,
  VERSION: ({ version }) => version,
  UPDATED: ({ updatedAtMs }) => timeOf({ atMs: updatedAtMs }),
};

const DEAD_LETTER_COLUMNS: Columns<Read<"actorDeadLetters">[number]> = {
  AT: timeOf,
  FROM: ({ from }) => `${from.kind}/${from.id}`,
  TO: ({ to }) => `${to.kind}/${to.id}`,
  EVENT: ({ type }) => type,
  REASON: ({ reason }) => reason,
};

export async function actor(args: readonly string[]): Promise<number> {
  const { flags, words } = parseArguments(args, OPTIONS, { usage: USAGE, wordsMax: 5 });
  if (flags.help === true) return printHelp(USAGE, HELP);
  const verb = verbOf(VERBS, { flags, words }, USAGE);
  const [, kind = "", id = "", type = "", input = "{}"] = words;
  if (verb === "migrate" || flags.all === true) return actOnMany(verb, kind, flags);
  const { discard, reason } = flags;
  const output = listOutputOf(flags, USAGE);
  const after = wholeNumber("after", flags.after, USAGE) ?? 0;
  const previous = wholeNumber("previous", flags.previous, USAGE) ?? 0;
  const data = await readJsonInput(input, USAGE);
  return visit({ flags, usage: USAGE }, async (here) => {
    if (verb === "kinds") return printRows(flags, await read(here, "actorKinds", {}), KIND_COLUMNS);
    if (verb === "list") return printActors(here, output, { kind, ...filterOf(flags) });
    if (verb === "history") return printHistory(here, output, { kind, id, after, previous });
    if (verb === "send") return printAction(here, flags, "actor.send", { kind, id, type, data });
    if (verb === "resume") return printAction(here, flags, "actor.resume", { kind, id, discard, reason });
    if (verb === "delete") return printAction(here, flags, "actor.delete", { kind, id, reason });
    if (verb === "dead-letters")
      return printRows(flags, await read(here, "actorDeadLetters", { kind, limit: output.limit }), DEAD_LETTER_COLUMNS);
    const { facts, lines } = await explainActor(here, kind, id);
    printLines(flags.json === true ? [toJson(facts)] : lines);
  });
}

function filterOf({ state, status, index, "updated-since": updatedSince, "updated-before": updatedBefore }: Flags) {
  return { state, status, index, updatedSince, updatedBefore };
}

/** Resolves with the exit code, which is 1 if any actor has failed. @throws UsageError */
function actOnMany(verb: keyof typeof VERBS, kind: string, flags: Flags): Promise<number> {
  const { reason, discard } = flags;
  const common = { kind, reason, perSecondMax: wholeNumber("per-second-max", flags["per-second-max"], USAGE) };
  const filtered = { ...common, ...filterOf(flags) };
  return visitInBulk({ flags, usage: USAGE }, async (here) => {
    let done: Done<"actor.migrateAll">;
    if (verb === "resume") done = await printAction(here, flags, "actor.resumeMany", { ...filtered, discard });
    else if (verb === "delete") done = await printAction(here, flags, "actor.deleteMany", filtered);
    else done = await printAction(here, flags, "actor.migrateAll", common);
    for (const failure of flags.json === true ? [] : done.failures)
      console.error(printable(`fractal-tree: ${failure.id}: ${withCommands(failure.reason)}`));
    return done.failed === 0 && !done.hasMore;
  });
}

function printActors(here: Visit, output: ListOutput, filter: ReadingParams<"actors">): Promise<void> {
  return printList(output, ACTOR_COLUMNS, async ({ limit }, last) => {
    const { items, next } = await read(here, "actors", { ...filter, after: last?.id, limit });
    return { items, hasMore: next !== null };
  });
}
