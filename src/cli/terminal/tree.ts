/** `fractal-tree tree` and `fractal-tree watch`: a subtree once, and its changes. */
import type { TreeRow, TreeView } from "../../index.js";
import { stateOf } from "../../operations/observe/words.js";
import { formatTable } from "../format.js";
import { FLAG, parseArguments, TEXT, wholeNumber } from "../usage.js";
import { EPOCH_COLUMN, fitted, indented, printLines, toJson, TREE_HEAD, treeCells } from "./text.js";
import { printHelp, visit, VISIT_OPTIONS } from "./visit.js";

const TREE_USAGE = "usage: fractal-tree tree [PATH] [--depth N] [--json]";
const WATCH_USAGE = "usage: fractal-tree watch [PATH] [--depth N] [--load] [--json]";
const DEPTH_HELP = "  --depth N            levels below PATH. Default: all";
const TREE_HELP = `Lists a node and all below it.\n\n${DEPTH_HELP}`;
const WATCH_HELP = `Prints a line for each node, and then for each change, until it is interrupted.

${DEPTH_HELP}
  --load               also when only load or lag have changed`;
const OPTIONS = { ...VISIT_OPTIONS, depth: TEXT } as const;

export async function tree(args: readonly string[]): Promise<number> {
  const { flags, words } = parseArguments(args, OPTIONS, { usage: TREE_USAGE, wordsMax: 1 });
  if (flags.help === true) return printHelp(TREE_USAGE, TREE_HELP);
  const depth = wholeNumber("depth", flags.depth, TREE_USAGE) ?? Infinity;
  return visit({ flags, usage: TREE_USAGE, path: words[0] }, async ({ client, path, within }) => {
    const rows = await client.tree(path, { depth, ...within });
    if (flags.json === true) console.log(toJson(rows));
    else console.log(tableOf(rows, path));
  });
}

function tableOf(rows: readonly TreeRow[], top: string): string {
  const columns = process.stdout.isTTY ? process.stdout.columns : Infinity;
  const table = [TREE_HEAD, ...rows.map((row) => treeCells(row, indented(row.path, top)))];
  return formatTable(table.map((cells) => fitted(cells, EPOCH_COLUMN, columns)));
}

export async function watch(args: readonly string[]): Promise<number> {
  const { flags, words } = parseArguments(args, { ...OPTIONS, load: FLAG }, { usage: WATCH_USAGE, wordsMax: 1 });
  if (flags.help === true) return printHelp(WATCH_USAGE, WATCH_HELP);
  const depth = wholeNumber("depth", flags.depth, WATCH_USAGE) ?? Infinity;
  return visit({ flags, usage: WATCH_USAGE, path: words[0] }, async ({ client, path, within }) => {
    await printChanges(await client.followTree(path, { depth, ...within }), flags);
  });
}

export async function printChanges(view: TreeView, { json = false, load = false }): Promise<void> {
  const told = new Map<string, string>();
  const print = (type: string, row: { readonly path: string }, text: string): void => {
    const at = new Date().toISOString();
    printLines([json ? toJson({ at, type, ...row }) : `${at}  ${type.padEnd(7)}  ${row.path}  ${text}`.trimEnd()]);
  };
  const tell = (row: TreeRow): void => {
    const text = load ? `${summaryOf(row)}  ${loadOf(row)}` : summaryOf(row);
    if (told.get(row.path) !== row.epoch + text) print(told.has(row.path) ? "changed" : "added", row, text);
    told.set(row.path, row.epoch + text);
  };
  for (const row of view.list()) tell(row);
  for await (const { changed, removed } of view) {
    for (const path of removed) if (told.delete(path)) print("removed", { path }, "");
    for (const row of changed) tell(row);
  }
}

function summaryOf(row: TreeRow): string {
  const { version, restarts, serves, problem, unseen } = row;
  const facts = [
    version && `version=${version}`,
    restarts && `restarts=${restarts}`,
    serves.length && `serves=${serves.join()}`,
  ];
  return [stateOf(row), ...facts, problem, unseen].filter(Boolean).join("  ");
}

function loadOf({ running, queued, handled, lagMs }: TreeRow): string {
  return `running=${running} queued=${queued} handled=${handled} lagMs=${lagMs}`;
}
