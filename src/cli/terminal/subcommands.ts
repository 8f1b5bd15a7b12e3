/** Runs a command of the form `fractal-tree NOUN VERB …`, such as `task retry`. */
import type { RunExplanation } from "../../../machines/workflows/views.js";
import type { Explanation, Kind } from "../../operations/observe/explanations.js";
import type { Window } from "../../operations/observe/lists.js";
import type { ActionName, ActionParams, Done } from "../../operations/observe/model.js";
import type { ActOptions } from "../../operations/observe/observer.js";
import { type Given, LIMIT_MAX, type Params } from "../../operations/observe/params.js";
import type { Action, Effect, Source } from "../../operations/observe/source.js";
import { unrevealedState } from "../../operations/observe/words.js";
import { formatTable } from "../format.js";
import { TEXT, UnknownArgumentError, UsageError, wholeNumber } from "../usage.js";
import { withCommands } from "./advice.js";
import { payloadLines, printable, printLines, toJson } from "./text.js";
import { type Visit, VISIT_OPTIONS } from "./visit.js";

export interface Verb {
  /** The names of its arguments. Optional ones are in brackets. */
  readonly words: readonly string[];
  /** The flags that it takes, besides those of every command. */
  readonly flags: readonly string[];
  /** The flags of a filter, if the verb takes `--all` in place of its last argument. */
  readonly filter?: readonly string[];
  readonly needsFilter?: boolean;
}

export type Columns<Row> = Readonly<Record<string, (row: Row) => string | number | null | undefined>>;

interface Output {
  readonly json?: boolean | undefined;
  readonly "timeout-ms"?: string | undefined;
}

export type ListOutput = ReturnType<typeof listOutputOf>;

export const VERB_OPTIONS = { ...VISIT_OPTIONS, limit: TEXT, reason: TEXT } as const;

const LIMIT = 50;

/** Rejects a flag that the verb would ignore: a filter that is ignored would act on too much. @throws UsageError */
export function verbOf<Name extends string>(
  verbs: Readonly<Record<Name, Verb>>,
  { flags, words: [word, ...rest] }: { readonly flags: object; readonly words: readonly string[] },
  usage: string,
): Name {
  const names = Object.keys(verbs) as Name[];
  const name = names.find((each) => each === word);
  if (name === undefined)
    throw new UsageError(`the subcommand must be one of ${names.join(", ")}, got '${word ?? ""}'`, usage);
  const verb = verbs[name];
  const missing = verb.words.slice(rest.length).find((each) => !each.startsWith("["));
  if (missing !== undefined) throw new UsageError(`${missing} is missing`, usage);
  if (rest.length > verb.words.length)
    throw new UnknownArgumentError(`Unexpected argument '${rest[verb.words.length]}'`, usage);
  const taken = verb.filter === undefined ? verb.flags : [...verb.flags, ...verb.filter, "all"];
  for (const [flag, value] of Object.entries(flags)) {
    if (flag in VISIT_OPTIONS) continue;
    if (!taken.includes(flag)) throw new UsageError(`--${flag} does not apply to ${name}`, usage);
    if (value === "" && flag !== "reason") throw new UsageError(`--${flag} must not be empty`, usage);
  }
  if (verb.filter !== undefined) checkSelection(verb, rest.length === verb.words.length, flags, usage);
  return name;
}

/** A verb with a filter takes either an ID or `--all`. @throws UsageError */
function checkSelection({ filter = [], needsFilter }: Verb, hasId: boolean, flags: object, usage: string): void {
  const isAll = "all" in flags;
  const hasFilter = filter.some((flag) => flag in flags);
  if (hasId && (isAll || hasFilter)) throw new UsageError("give an ID, or --all with a filter, but not both", usage);
  if (hasId) return;
  if (!isAll) throw new UsageError(hasFilter ? "add --all to act on everything that matches" : "ID is missing", usage);
  if (needsFilter === true && !hasFilter)
    throw new UsageError(`--all needs at least one of ${filter.map((flag) => `--${flag}`).join(", ")}`, usage);
  const ofOne = ["force", "step"].find((flag) => flag in flags);
  if (ofOne !== undefined) throw new UsageError(`--${ofOne} needs one ID, and cannot be used with --all`, usage);
}

export async function printAction<Name extends ActionName>(
  { observer, who }: Visit,
  output: Output,
  action: Name,
  params: ActionParams<Name>,
): Promise<Done<Name>> {
  const done = await observer.act(action, params, followed(who, output));
  printEffect(output, action, who, done);
  return done;
}

/** As `printAction`, for an action that only the command line has. */
export async function printOwnAction<Of extends Params>(
  { observer, who }: Visit,
  output: Output,
  name: string,
  action: Action<Of>,
  params: Given<Of>,
): Promise<void> {
  const done = await observer.run(name, action, params, followed(who, output));
  printEffect(output, name, who, done);
}

/** A command waits for the outcome of a slow action, unless `--timeout-ms` limits the wait. */
export function followed(who: string, output: Output): ActOptions {
  const onOverdue = (): void => {
    if (output.json !== true) console.error("fractal-tree: still running; waiting for the outcome");
  };
  return { who, onProgress: progressPrinter(output), ...(output["timeout-ms"] === undefined && { onOverdue }) };
}

function printEffect({ json }: Output, action: string, by: string, done: Effect): void {
  printLines([json === true ? toJson({ action, by, ...done }) : withCommands(done.effect)]);
}

/** Prints a line to stderr for each tenth of a bulk action, except the last. */
function progressPrinter({ json }: Output): Source["onProgress"] {
  let printed = 0;
  return ({ count, total }) => {
    const tenths = Math.floor((10 * count) / total);
    if (json === true || count === total || tenths === printed) return;
    printed = tenths;
    console.error(`fractal-tree: ${count} of ${total} done`);
  };
}

/** @throws UsageError */
export function listOutputOf({ json, limit }: Output & { readonly limit?: string | undefined }, usage: string) {
  return { json, limit: Math.max(1, wholeNumber("limit", limit, usage) ?? LIMIT) };
}

/** Reads pages until there are `limit` rows, and prints them. `last` is the last row of the page before. */
export async function printList<Row>(
  { json, limit }: ListOutput,
  columns: Columns<Row>,
  read: (range: Pick<Window<Row>, "offset" | "limit">, last?: Row) => Promise<Pick<Window<Row>, "items" | "hasMore">>,
): Promise<void> {
  const rows: Row[] = [];
  let hasMore = true;
  while (hasMore && rows.length < limit) {
    const page = await read({ offset: rows.length, limit: Math.min(LIMIT_MAX, limit - rows.length) }, rows.at(-1));
    rows.push(...page.items);
    ({ hasMore } = page);
  }
  printRows({ json }, rows, columns);
  if (hasMore && json !== true) console.error(`fractal-tree: these are the first ${limit}; raise --limit for more`);
}

export async function printExplanation(here: Visit, { json }: Output, kind: Kind, id: string): Promise<void> {
  const explanation = await here.observer.read("explain", { kind, id }, { payloads: true });
  const remedy = kind === "run" ? (explanation.facts as RunExplanation).remedy : undefined;
  const lines = explanation.lines.map((line) => withCommands(line, kind === "run" ? id : undefined, remedy));
  printLines(json === true ? [toJson({ kind, id, ...explanation, lines })] : [...lines, ...reportedLines(explanation)]);
}

function reportedLines({ reported }: Explanation): readonly string[] {
  if (reported === undefined) return [];
  if (reported.value === null) return [`reported state: ${unrevealedState(reported.bytes)}`];
  return payloadLines("reported state", reported.value);
}

/** Prints a table, or one JSON array. */
export function printRows<Row>({ json }: Output, rows: readonly Row[], columns: Columns<Row>): void {
  if (json === true) return console.log(toJson(rows));
  const cells = rows.map((row) => Object.values(columns).map((cell) => printable(String(cell(row) ?? "")) || "-"));
  console.log(formatTable([Object.keys(columns), ...cells]));
}
