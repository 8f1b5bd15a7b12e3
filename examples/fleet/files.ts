/** Small JSON files that a power cut leaves with either their old or their new content. */
import { closeSync, existsSync, fsyncSync, openSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import type { EpochStore } from "fractal-tree";
import { z } from "zod";

/** Replaces the file. It is synchronous, so that two writes cannot overtake each other. */
export function save(file: string, value: unknown): void {
  writeFileSync(`${file}.new`, JSON.stringify(value, null, 2), { flush: true });
  renameSync(`${file}.new`, file);
  if (process.platform === "win32") return; // Windows cannot sync a folder.
  const folder = openSync(dirname(file), "r");
  try {
    fsyncSync(folder);
  } finally {
    closeSync(folder);
  }
}

/** Returns the file's value, or null if there is no file. Throws if the file is damaged. */
export function load<Value>(file: string, schema: z.ZodType<Value>): Value | null {
  if (!existsSync(file)) return null;
  const text = new TextDecoder().decode(readFileSync(file)); // Drops an editor's byte order mark.
  try {
    return schema.parse(JSON.parse(text));
  } catch (cause) {
    const reason = cause instanceof z.ZodError ? z.prettifyError(cause) : "it is not JSON in UTF-8";
    throw new Error(`${file} is damaged: ${reason}`, { cause });
  }
}

/** Like `load`, but also throws if there is no file. */
export function loadRequired<Value>(file: string, schema: z.ZodType<Value>): Value {
  const value = load(file, schema);
  if (value === null) throw new Error(`${file} is missing`);
  return value;
}

/**
 * Keeps a node's epoch growing, even if the clock is reset. A damaged file throws, because a guess could lower the
 * fencing token. To recover, set the clock and delete the file.
 */
export function fileEpochStore(file: string): EpochStore {
  let epoch = load(file, z.number().int().positive()) ?? Date.now();
  return {
    next(_path, atLeast) {
      epoch = Math.max(epoch + 1, atLeast);
      save(file, epoch);
      return epoch;
    },
  };
}
