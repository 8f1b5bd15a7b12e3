/** Rows of every service in one log, with unfinished work: one release writes them, and another one reads and finishes them. */
import assert from "node:assert/strict";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Endpoint, Log, Node, Term, Transport } from "../../../src/index.js";
import type { RunningWorkstream } from "../../../src/services.js";
import { PATIENCE_MS } from "../../support/patience.js";
import type { Release } from "../entry-points.js";
import { assertMatches, until, WAIT } from "../expectations.js";
import { finishRuns, writeRuns } from "./stored-runs.js";

/** The names of the two logs. The first keeps every record; in the second, a snapshot replaces them. */
export const ROOTS = ["records", "snapshots"] as const;

export interface Place {
  readonly log: Log;
  readonly root: (typeof ROOTS)[number];
  /** The directory that the workstreams change. */
  readonly target: string;
}

const VALUE = {
  text: "süß ✓",
  list: [0.5, null, false],
  bytes: Uint8Array.of(7, 200),
  big: 3n ** 39n,
  at: new Date(5),
};
const DELAY_MS = 20 * 86_400_000;
const GROUPS = ["barrier", "progressive"] as const;
const SILENT = { debug() {}, info() {}, warn() {}, error() {} };

type Job = (root: Node, term: Term, transport: Transport) => Promise<void>;

export async function asRoot(
  api: Release,
  { log, root: path }: { readonly log: Log; readonly root: string },
  job: Job,
): Promise<void> {
  for await (const term of api.elect(path, { log, snapshotEvery: path === "records" ? 1_000_000 : 20 })) {
    const transport = api.memoryTransport();
    await using root = api.createNode({ path, transport, ...api.hosting(term, { leaseMs: 10 * PATIENCE_MS }) });
    await root.start();
    return await job(root, term, transport);
  }
}

export async function writeServices(api: Release, place: Place): Promise<void> {
  let holder: Endpoint | undefined;
  await asRoot(api, place, async (root, term, transport) => {
    await writeStore(api, root);
    await writeTasks(api, root);
    await writeWorkstreams(api, root, place.target);
    await using flows = api.workflows(root);
    await writeRuns(api, flows);
    await flows.close();
    holder = api.createClient({ root: root.path, name: "holder", transport, logger: SILENT });
    await writeHoldings(api, holder);
    await term.decide(() => ({ result: null, changes: [{ table: "own", key: "row", value: VALUE }] }));
    if (place.root === "snapshots") await forceSnapshots(term);
  });
  // After the root, so that its lease and holdings stay in the log.
  await holder?.stop({ timeoutMs: 100 });
}

export function finishServices(api: Release, place: Place): Promise<void> {
  return asRoot(api, place, async (root, term) => {
    assertMatches(await term.decide((tables) => ({ result: tables.get("own", "row") })), VALUE);
    await checkHoldings(api, root);
    await checkStore(api, root);
    await finishTasks(api, root);
    await finishWorkstreams(api, root, place.target);
    await using flows = api.workflows(root);
    await finishRuns(flows);
  });
}

/** A snapshot is due once the records since the last one outweigh it. */
async function forceSnapshots(term: Term): Promise<void> {
  for (const value of [...Array.from({ length: 45 }, () => "x".repeat(10_000)), undefined]) {
    await term.decide(() => ({ result: null, changes: [{ table: "own", key: "padding", ...(value && { value }) }] }));
  }
}

async function writeStore({ locks, stores }: Release, root: Node): Promise<void> {
  const store = stores(root);
  for (const value of ["first", VALUE]) await store.put("stock/A1", value);
  await store.put("stock/B2", 1);
  await store.delete("stock/B2");
  await using held = await locks(root).acquire("ledger");
  await store.put("ledger", held.token, { token: held.token });
}

async function checkStore({ locks, stores }: Release, root: Node): Promise<void> {
  const store = stores(root);
  assertMatches(await store.get("stock/A1"), { value: VALUE });
  assert.equal((await store.history("stock/A1")).versions.length, 2);
  assert.equal(await store.get("stock/B2"), null);
  const token = Number((await store.get("ledger"))?.value);
  await assert.rejects(store.put("ledger", 0, { token: token - 1 }), { reason: "STALE_TOKEN" });
  await using held = await locks(root).acquire("ledger", WAIT);
  assert.ok(held.token > token, "fencing tokens keep growing");
}

async function writeHoldings({ barriers, elections, locks }: Release, holder: Endpoint): Promise<void> {
  await locks(holder).acquire("printer");
  await elections(holder).elect("reports", { id: "first" }).next();
  const barrier = await barriers(holder).open("loaded", { participants: ["a", "b"], timeoutMs: null });
  barrier.arrive({ participant: "a" }).catch(() => {});
  await until(async () => (await barrier.describe()).present.length === 1);
}

async function checkHoldings({ barriers, elections, locks }: Release, root: Node): Promise<void> {
  assert.match(JSON.stringify((await locks(root).describe("printer")).holders), /_clients\.holder/);
  assertMatches(await elections(root).describe("reports"), { leader: { candidate: "first" } });
  assertMatches(await barriers(root).describe("loaded"), { present: ["a"], missing: ["b"] });
  using barrier = await barriers(root).open("loaded", { participants: ["a", "b"], timeoutMs: null });
  await barrier.arrive({ participant: "b" });
}

async function writeTasks({ tasks }: Release, root: Node): Promise<void> {
  const queue = tasks(root);
  await using worker = await queue.work({ mail: () => "sent", fax: () => Promise.reject(new Error("no line")) });
  await queue.create({ id: "completed", type: "mail", idempotencyKey: "order-1" });
  await queue.create({ id: "dead", type: "fax", input: "page", retry: { maxAttempts: 1 } });
  await queue.result("completed", WAIT);
  await assert.rejects(queue.result("dead", WAIT));
  await worker.close();
  await queue.create({ id: "queued", type: "print", input: VALUE, needs: ["colour"], priority: 3 });
  await queue.create({ id: "delayed", type: "fax", delayMs: DELAY_MS });
}

async function finishTasks({ tasks }: Release, root: Node): Promise<void> {
  const queue = tasks(root);
  assert.equal(await queue.result("completed", WAIT), "sent");
  assertMatches(await queue.create({ type: "mail", idempotencyKey: "order-1" }), { id: "completed", isNew: false });
  await assert.rejects(queue.result("dead", WAIT), /no line/);
  const echo = ({ input }: { readonly input: unknown }): unknown => input;
  await using worker = await queue.work({ print: echo, fax: echo }, { capabilities: ["colour"] });
  assertMatches(await queue.result("queued", WAIT), VALUE);
  await queue.redrive("dead");
  assert.equal(await queue.result("dead", WAIT), "page");
  await worker.close();
  assertMatches(await queue.explain("delayed"), { state: "delayed" });
}

/** On disk, one group has a stream's changes that wait for the merge, and the other has its record of a merge. */
async function writeWorkstreams({ workstreams }: Release, root: Node, target: string): Promise<void> {
  await mkdir(target, { recursive: true });
  const draft = (stream: RunningWorkstream) => stream.writeFile(String(stream.input), "draft").then(() => "drafted");
  await using worker = await workstreams(root).work({ draft });
  for (const convergence of GROUPS) {
    const input = `${convergence}.txt`;
    await writeFile(join(target, input), "empty");
    const streams = [
      { id: "draft", input },
      { id: "review", input, dependencies: ["draft"] },
    ];
    await workstreams(root).open(convergence, { target, convergence, streams });
  }
  await until(async () => (await readFile(join(target, "progressive.txt"), "utf8")) === "draft");
  for (const name of GROUPS) {
    const group = await workstreams(root).get(name);
    await until(async () => JSON.stringify(await group?.status()).includes('"state":"queued"'));
  }
  await worker.close();
}

async function finishWorkstreams({ workstreams }: Release, root: Node, target: string): Promise<void> {
  const review = async (stream: RunningWorkstream): Promise<string> => {
    const file = String(stream.input);
    await stream.writeFile(file, `${await stream.readFile(file)}, reviewed`);
    return "reviewed";
  };
  await using worker = await workstreams(root).work({ review });
  for (const name of GROUPS) {
    const group = await workstreams(root).get(name);
    assertMatches(await group?.converge(WAIT), { draft: "drafted", review: "reviewed" });
    assert.equal(await readFile(join(target, `${name}.txt`), "utf8"), "draft, reviewed");
  }
  await worker.close();
}
