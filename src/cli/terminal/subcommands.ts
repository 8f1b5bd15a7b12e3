/** Runs a command of the form `fractal-tree NOUN VERB …`, such as `task retry`. */
import type { Window } from "../../observe/lists.js";
import type { ActionName, ActionParams, Done } from "../../observe/model.js";
import { LIMIT_MAX } from "../../observe/params.js";
import type { Source } from "../../observe/source.js";
import { formatTable } from "../format.js";
import { UsageError } from "../usage.js";
import { printable, printLines, toJson } from "./text.js";
import { type Visit, VISIT_OPTIONS, wholeNumber } from "./visit.js";

export interface Verb {
  /** The names of its arguments. Optional ones are in brackets. */
  readonly words: readonly string[];
  /** The flags that it takes, besides those of every command. */
  readonly flags: readonly string[];
}

export type Columns<Row> = Readonly<Record<string, (row: Row) => string | number | null | undefined>>;

interface Output {
  readonly json?: boolean | undefined;
}

const LIMIT = "50";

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
  if (rest.length > verb.words.length) throw new UsageError(`Unexpected argument '${rest[verb.words.length]}'`, usage);
  for (const [flag, value] of Object.entries(flags)) {
    if (flag in VISIT_OPTIONS) continue;
    if (!verb.flags.includes(flag)) throw new UsageError(`--${flag} does not apply to ${name}`, usage);
    if (value === "" && flag !== "reason") throw new UsageError(`--${flag} must not be empty`, usage);
  }
  return name;
}

/** A retry or a cancel takes either an ID, or --all with a filter. @throws UsageError */
export function checkSelection(
  id: string | undefined,
  isAll: boolean | undefined,
  filter: object,
  usage: string,
): void {
  const hasFilter = Object.values(filter).some((value) => value !== undefined);
  if (id !== undefined && (isAll === true || hasFilter))
    throw new UsageError("give an ID, or --all with a filter, but not both", usage);
  if (id === undefined && isAll !== true)
    throw new UsageError(hasFilter ? "add --all to act on everything that matches" : "ID is missing", usage);
}

/** @throws UsageError */
export function checkForce({ all, force }: { readonly all?: boolean; readonly force?: boolean }, usage: string): void {
  if (all === true && force === true)
    throw new UsageError("--force needs one ID, and cannot be used with --all", usage);
}

/** `options` are the flags of the filter. @throws UsageError if none of them is given */
export function checkHasFilter(flags: object, options: object, usage: string): void {
  const names = Object.keys(options);
  if (names.some((name) => name in flags)) return;
  throw new UsageError(`--all needs at least one of ${names.map((name) => `--${name}`).join(", ")}`, usage);
}

export async function printAction<Name extends ActionName>(
  { observer, who }: Visit,
  { json }: Output,
  action: Name,
  params: ActionParams<Name>,
): Promise<Done<Name>> {
  const onProgress = progressPrinter({ json });
  const done = await observer.act(action, params, { who, onProgress });
  const shown: { readonly effect: string } = done;
  printLines([json === true ? toJson({ action, by: who, ...shown }) : shown.effect]);
  return done;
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
export function limitOf({ limit = LIMIT }: { readonly limit?: string | undefined }, usage: string): number {
  return Math.max(1, wholeNumber("limit", limit, usage));
}

/** Reads pages until there are `limit` rows, and prints them as a table or as one JSON array. */
export async function printList<Row>(
  { json, limit }: Output & { readonly limit: number },
  read: (range: { readonly offset: number; readonly limit: number }) => Promise<Window<Row>>,
  columns: Columns<Row>,
): Promise<void> {
  const rows: Row[] = [];
  let hasMore = true;
  while (hasMore && rows.length < limit) {
    const page = await read({ offset: rows.length, limit: Math.min(LIMIT_MAX, limit - rows.length) });
    rows.push(...page.items);
    ({ hasMore } = page);
  }
  printRows({ json }, rows, columns);
  if (hasMore && json !== true) console.error(`fractal-tree: these are the first ${limit}; raise --limit for more`);
}

/** Prints a table, or one JSON array. */
export function printRows<Row>({ json }: Output, rows: readonly Row[], columns: Columns<Row>): void {
  if (json === true) return console.log(toJson(rows));
  const cells = rows.map((row) => Object.values(columns).map((cell) => printable(String(cell(row) ?? "")) || "-"));
  console.log(formatTable([Object.keys(columns), ...cells]));
}
