/**
 * Files of which only the latest holder's version counts.
 *
 * FG1. Each token has a file of its own, and the greatest counts: whatever a former holder still writes, and when, changes nothing.
 * FG2. A file is there as a whole, or not at all.
 * FG3. Nothing is written between a later holder's reading and its writing. Who comes with a token leaves its mark, then removes the drafts of
 *      former holders, then reads; who writes has a draft, then looks for marks of later holders. One of the two sees the other.
 */
import { readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { StaleTokenError, WrongStateError } from "../../base/errors.js";
import { codeOf } from "../../base/mishaps.js";
import { positiveInteger } from "../../base/option-checks.js";
import { randomId } from "../../base/time/clock.js";
import { retryWhileBlocked } from "../../log/backup/blocked-file.js";

/** Digits of the greatest token. */
const DIGITS = 16;

/** A holder's mark states the format of the file's traces. An empty mark has format 1. */
const FORMAT = 1;
const MARK = "fractal-tree guard ";

/** What there is of a file: `<path>@<token>` is a version, with `~` a holder's mark, with `~` and more a draft. */
interface Trace {
  readonly file: string;
  readonly token: number;
  /** What follows the token. */
  readonly end: string;
}

/**
 * Writes a file that `readGuarded` reads, unless somebody has come with a later token. On disk it is `<path>@<token>`.
 *
 * @throws StaleTokenError, InvalidOptionError, and whatever the file system does
 * @example
 * ```ts
 * await using held = await locks(node).acquire("report");
 * await writeGuarded("/srv/report.json", JSON.stringify({ total: 3 }), held.token);
 * ```
 */
export async function writeGuarded(path: string, data: string | Uint8Array, token: number): Promise<void> {
  const file = await come(path, token);
  const draft = `${file}~${randomId(Math.random, 8)}`;
  await writeFile(draft, data, { flush: true });
  try {
    await refuseStale(path, token); // FG3
    await retryWhileBlocked(() => rename(draft, file)); // FG2
  } catch (error) {
    await rm(draft, { force: true });
    // A later holder has removed the draft.
    throw codeOf(error) === "ENOENT" ? new StaleTokenError(path, token) : error;
  }
  await remove(await tracesOf(path), (trace) => trace.token < token);
}

/**
 * The latest version of a file that `writeGuarded` wrote; null for none. Whoever writes what follows from it reads it with its token:
 * former holders cannot write any more from then on.
 *
 * @throws StaleTokenError, and whatever the file system does
 * @example
 * ```ts
 * await using held = await locks(node).acquire("visits");
 * const visits = Number((await readGuarded("/srv/visits", held.token)) ?? 0);
 * await writeGuarded("/srv/visits", String(visits + 1), held.token);
 * ```
 */
export async function readGuarded(path: string, token?: number): Promise<Uint8Array | null> {
  if (token !== undefined) await come(path, token);
  for (;;) {
    const traces = await tracesOf(path);
    await checkFormat(traces);
    const latest = traces.findLast(({ end }) => end === ""); // FG1
    if (latest === undefined) return null;
    try {
      return await readFile(latest.file);
    } catch (error) {
      // A later one was written meanwhile, and this one removed.
      if (codeOf(error) !== "ENOENT") throw error;
    }
  }
}

/** From now on no former holder can write (FG3). Returns where the holder's version is to be. */
async function come(path: string, token: number): Promise<string> {
  const number = String(positiveInteger("token", token)).padStart(DIGITS, "0");
  const file = join(dirname(path), `${basename(path)}@${number}`);
  await checkFormat(await tracesOf(path));
  await writeFile(`${file}~`, `${MARK}${FORMAT}\n`);
  const traces = await refuseStale(path, token);
  await remove(traces, (trace) => trace.token < token && trace.end.length > 1);
  return file;
}

async function checkFormat(traces: readonly Trace[]): Promise<void> {
  const mark = traces.findLast(({ end }) => end === "~");
  if (mark === undefined) return;
  // A later holder may have removed it, and a reader may lack the permission that only holders need.
  const text = await readFile(mark.file, "utf8").catch(() => "");
  const format = text.startsWith(MARK) ? Number.parseInt(text.slice(MARK.length)) : FORMAT;
  if (format > FORMAT)
    throw new WrongStateError(
      `${mark.file} has format ${format}, and this process reads up to ${FORMAT}; update fractal-tree`,
    );
}

async function refuseStale(path: string, token: number): Promise<readonly Trace[]> {
  const traces = await tracesOf(path);
  if ((traces.at(-1)?.token ?? 0) <= token) return traces;
  await remove(traces, (trace) => trace.token === token && trace.end === "~");
  throw new StaleTokenError(path, token);
}

async function remove(traces: readonly Trace[], isUseless: (trace: Trace) => boolean): Promise<void> {
  await Promise.all(traces.filter(isUseless).map(({ file }) => retryWhileBlocked(() => rm(file, { force: true }))));
}

/** By token, oldest first. */
async function tracesOf(path: string): Promise<readonly Trace[]> {
  const folder = dirname(path);
  const prefix = `${basename(path)}@`;
  const names = (await readdir(folder)).filter((name) => name.startsWith(prefix)).toSorted();
  return names.flatMap((name) => {
    const [, number = "", end = ""] = /^(\d+)(~?.*)$/.exec(name.slice(prefix.length)) ?? [];
    return number.length === DIGITS ? [{ file: join(folder, name), token: Number(number), end }] : [];
  });
}
