/** Texts for a terminal. What nodes and their users named is never a control sequence. */
import type { TreeRow } from "../../index.js";

const CONTROL = /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu;

export function printable(text: string): string {
  return text.replaceAll(CONTROL, " ");
}

export function printLines(lines: readonly string[]): void {
  console.log(lines.map(printable).join("\n"));
}

/** Bigints become decimal texts, and bytes base64. */
export function toJson(value: unknown, indent = 0): string {
  const json = JSON.stringify(value ?? null, plain, indent);
  return json.replaceAll(CONTROL, (each) =>
    each === "\n" ? each : `\\u${each.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

function plain(this: Readonly<Record<string, unknown>>, key: string, value: unknown): unknown {
  const original = this[key];
  if (original instanceof Uint8Array) return Buffer.from(original).toString("base64");
  return typeof value === "bigint" ? String(value) : value;
}

export const TREE_HEAD = ["NODE", "STATE", "RESTARTS", "RUN", "QUEUE", "DONE", "LAG", "VERSION", "SERVES OR PROBLEM"];

/** `name` is what stands for the node. */
export function treeCells(row: TreeRow, name: string): readonly string[] {
  const counts = [row.restarts, row.running, row.queued, row.handled].map(String);
  const lag = row.lagMs === 0 ? "-" : `${(row.lagMs / 1_000).toFixed(1)}s`;
  const note = row.problem || row.unseen || row.serves.join(" ");
  return [name, stateOf(row), ...counts, lag, printable(row.version || "-"), printable(note)];
}

export function stateOf({ state, link, draining, reasons }: TreeRow): string {
  const notes = [
    ...(link === "alive" || link === "opening" ? [] : [link]),
    ...reasons,
    ...(draining ? ["draining"] : []),
  ];
  return notes.length === 0 ? state : `${state} (${notes.join(", ")})`;
}

/** The topmost by its path, the others by their ids, indented. */
export function indented(path: string, top: string): string {
  const ids = path.slice(top.length).split(".");
  return path === top ? path : `${"  ".repeat(ids.length - 1)}${ids.at(-1)}`;
}
