/** Proves that the checker can fail. Each program is written by hand, and meets one fault of the release 0.13.0. */
import { expect, test } from "vitest";
import type { Rule } from "./books.js";
import { loadRelease } from "./library.js";
import { ACCOUNTS, type Program, type Replacement, type Request, type RequestKind } from "./program.js";
import { playUpgrade } from "./upgrade-run.js";

const old = await loadRelease("d29c8da2");

const PLAIN: Program = {
  seed: 1,
  storage: "tables",
  commitMs: 3,
  change: "none",
  raisesVersion: false,
  movesDesk: false,
  hasExport: false,
  cleanUpMs: 0,
  tickMs: 5_000,
  requests: requests("send", 10),
  deployAtMs: 3_000,
  replacements: [
    { replaces: "root", successor: "before", gapMs: 2_000 },
    { replaces: "other", successor: "before", gapMs: 2_000 },
  ],
};

/** Spreads the requests over the first eight seconds. */
function requests(kind: RequestKind, count: number, workMs = 10): Request[] {
  return Array.from({ length: count }, (_, place) => ({
    mark: `${kind}-${place}`,
    kind,
    atMs: (8_000 * place) / count,
    account: ACCOUNTS[place % ACCOUNTS.length] as string,
    workMs,
    caller: 0,
  }));
}

/** The old replicas keep their shards for a while. */
const SLOW_DEPLOY: Partial<Program> = { deployAtMs: 500, replacements: [...PLAIN.replacements, ...PLAIN.replacements] };

const OVERLAPPING: Replacement = { replaces: "root", successor: "during", gapMs: 500 };

const FAULTS: Readonly<Record<string, readonly [program: Partial<Program>, rule: Rule, what: RegExp]>> = {
  "a timeout of a check that never ran": [{ requests: requests("order", 10, 6_000) }, "no-timeout", /the check/],
  "a lost new event": [
    { ...SLOW_DEPLOY, change: "event", requests: requests("refund", 10) },
    "events-once",
    /at its account: 0/,
  ],
  "a lost post of a new event": [
    { ...SLOW_DEPLOY, change: "event", requests: requests("postRefund", 10) },
    "events-once",
    /at its account: 0/,
  ],
  "an index that misses old orders": [
    { change: "index", storage: "log", requests: requests("order", 10), deployAtMs: 5_000 },
    "same-meaning",
    /the index finds/,
  ],
  "a renamed field": [{ change: "rename" }, "same-meaning", /renamed field has started/],
  "an approval that a stricter schema drops": [
    { change: "schema", requests: requests("queuedReview", 10, 6_000) },
    "same-meaning",
    /waits for the signal/,
  ],
  "a moved promise beside its predecessor": [{ hasExport: true, cleanUpMs: 1_500 }, "work-alone", /the export/],
  "a moved actor's events out of order": [
    { movesDesk: true, cleanUpMs: 1_500, requests: requests("send", 100), replacements: [OVERLAPPING, OVERLAPPING] },
    "events-in-order",
    /to the desk/,
  ],
};

test.each(Object.entries(FAULTS))("the checker finds %s", async (_, [program, rule, what]) => {
  const { broken } = await playUpgrade(old, { ...PLAIN, ...program });
  expect(broken).toContainEqual(expect.objectContaining({ invariant: rule, what: expect.stringMatching(what) }));
  expect(broken.filter(({ invariant }) => invariant === "oracle")).toEqual([]);
});

test("the checker finds nothing in the program that those are variants of", async () => {
  expect((await playUpgrade(old, PLAIN)).broken).toEqual([]);
});
