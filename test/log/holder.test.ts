/** What a holder writes, and what it refuses to. */
import { expect, test } from "vitest";
import type { LogMachine } from "../../machines/state/log-machine.js";
import { elect, hostMachine, type Log, memoryLog, type Term } from "../../src/index.js";
import { decodeRecord } from "../../src/log/record-codec.js";
import { World } from "../tree/node/kit.js";
import { slowLog } from "../coordination/slow-log.js";

async function lead(world: World, log: Log, snapshotEvery = 1_000): Promise<Term> {
  return (await world.settle(elect("x", { log, clock: world.clock, snapshotEvery }).next())).value as Term;
}

/** Only what `passes` is appended. */
function filtered(log: Log, passes: (record: Uint8Array) => boolean): Log {
  const open: Log["open"] = (name, reader) => {
    const opened = log.open(name, reader);
    const append = opened.append.bind(opened);
    opened.append = (record) => (passes(record) ? append(record) : undefined);
    return opened;
  };
  return { ...log, open };
}

async function withSnapshots(snapshotEvery: number) {
  const world = new World();
  const snapshots = { begun: 0 };
  const log = filtered(memoryLog({ clock: world.clock }), (record) => {
    const decoded = decodeRecord(record);
    if (decoded !== null && "content" in decoded && decoded.content?.snapshot?.step === "first") snapshots.begun++;
    return snapshots.begun < 20;
  });
  const term = await lead(world, log, snapshotEvery);
  const put = (key: string, bytes: number) =>
    world.settle(term.decide(() => ({ changes: [{ table: "t", key, value: new Uint8Array(bytes) }], result: null })));
  return { snapshots, put };
}

// The parts of a snapshot counted towards the next: a large state was written anew for each 64 KiB of decisions.
test("snapshots take no more writing than what they replace", async () => {
  const { snapshots, put } = await withSnapshots(5);
  for (let key = 0; key < 10; key++) await put(String(key), 40_000);
  for (let count = 0; count < 100; count++) await put("small", 1);
  expect(snapshots.begun).toBe(2);
});

// Two thousand of them were kept: gigabytes, for a state of one value.
test("large records are replaced by a snapshot before they are many", async () => {
  const { snapshots, put } = await withSnapshots(1_000);
  for (let count = 0; count < 20; count++) await put("large", 1_000_000);
  expect(snapshots.begun).toBe(1);
});

test.for([1, 2, 3])(
  "a decision of three records, of which %i arrive, counts as a whole or not at all",
  async (count) => {
    const world = new World();
    const log = { ...memoryLog({ clock: world.clock }), silenceMs: 300, recordBytesMax: 2_000 };
    let left = 1 + count;
    const term = await lead(
      world,
      filtered(log, () => left-- > 0),
    );
    const changes = ["a", "b", "c"].map((key) => ({ table: "t", key, value: new Uint8Array(1_000) }));
    const isAnswered = term.decide(() => ({ changes, result: true, maySpanRecords: true })).catch(() => false);
    for (const key of ["second", "third"]) {
      const next = await lead(world, log);
      const size = next.decide((tables) => ({ changes: [{ table: "u", key, value: 1 }], result: tables.size("t") }));
      expect(await world.settle(size)).toBe(count === 3 ? 3 : 0);
      next.resign();
    }
    expect(await isAnswered).toBe(count === 3);
  },
);

// The first was answered and changed nothing; after the second nobody could ever lead again.
test("a decision that is async, and an heir whose name is none, are refused", async () => {
  const world = new World();
  const term = await lead(world, memoryLog({ clock: world.clock }));
  const decide = async () => ({ changes: [{ table: "t", key: "k", value: 1 }], result: term.number });
  expect(await world.failure(term.decide(decide as never))).toMatchObject({ code: "INVALID_OPTION" });
  expect(() => term.resign({ to: "x".repeat(300) })).toThrow("to");
  expect(term.isSure).toBe(true);
});

// It rang at its old time.
test("an alarm of a hosted machine that is set anew rings at its new time, however slow the log", async () => {
  const world = new World();
  const machine: LogMachine<number, null, string> = {
    name: "clock",
    version: 1,
    decide: (_, { request }) => ({ answer: null, alarms: [{ key: "k", afterMs: request }] }),
    left: () => ({}),
    rang: () => ({ notices: [{ lease: "", content: "rang" }] }),
  };
  const rungMs: number[] = [];
  const term = await lead(
    world,
    slowLog(world, () => 400),
  );
  const hosted = hostMachine(machine, term, { clock: world.clock, onNotice: () => rungMs.push(world.nowMs) });
  for (const afterMs of [200, 5_000]) await world.settle(hosted.propose(afterMs));
  const setMs = world.nowMs;
  await world.run(10_000);
  expect(rungMs.map((atMs) => atMs - setMs > 5_000)).toEqual([true]);
});
