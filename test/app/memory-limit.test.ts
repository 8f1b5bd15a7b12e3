/** An application takes only as much data as its process can load again. */
import v8 from "node:v8";
import { syncBuiltinESMExports } from "node:module";
import { expect, it, onTestFinished, vi } from "vitest";
import { createMachine } from "xstate";
import { Footprint } from "../../machines/log/footprint.js";
import { ADMISSION_SHARE } from "../../src/actors/live/live-memory.js";
import { actorKind, type App, liveKind, startApp } from "../../src/app.js";
import { MemoryLimit } from "../../src/app/storage/memory-limit.js";
import { resolveAppOptions } from "../../src/app/options/options.js";
import { type Memory, memoryOfProcess } from "../../src/base/process-memory.js";
import { scratchFolder } from "../log/raft/folders.js";
import { double, recorder } from "./shop.js";

const MIB = 2 ** 20;
const scan = actorKind("scan", createMachine({ context: ({ input }) => ({ image: input as Uint8Array }) }));
const image = new Uint8Array(200_000);

function limitHeap(bytes: number): void {
  const spy = vi.spyOn(v8, "getHeapStatistics").mockReturnValue({ ...v8.getHeapStatistics(), heap_size_limit: bytes });
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
}

/** Returns how many actors were accepted, and the rejection. */
async function fill(app: App): Promise<{ readonly stored: number; readonly error?: unknown }> {
  for (let stored = 0; stored < 200; stored++) {
    try {
      await app.actors.of(scan).create(`s-${stored}`, image);
    } catch (error) {
      return { stored, error };
    }
  }
  return { stored: 200 };
}

it("warns, then rejects writes, opens again, and takes writes after a deletion", async () => {
  limitHeap(48 * MIB);
  using folder = scratchFolder();
  const { logger, warnings } = recorder();
  const options = { name: "archive", storage: `file:${folder.path}`, actors: [scan], logger };
  await using first = await startApp(options);
  const { stored, error } = await fill(first);
  const message = expect.stringMatching(/the folder is full.*--max-old-space-size/) as string;
  expect(error).toMatchObject({ code: "ACTOR_OVERLOADED", outcome: "notStarted", message });
  expect(warnings.map(({ event }) => event)).toEqual(["app.folderNearlyFull", "app.folderFull"]);
  await first.stop();

  await using second = await startApp(options);
  const scans = second.actors.of(scan);
  expect((await scans.count()).total).toBe(stored);
  await expect(scans.send("s-0", { type: "look" })).rejects.toMatchObject({ code: "ACTOR_OVERLOADED" });
  await expect(second.tasks.create(double, 1)).rejects.toMatchObject({ reason: "TOO_MANY_TASKS", message });
  await scans.delete("s-0");
  await scans.delete("s-1");
  await scans.create("another", image);
  expect((await scans.count()).total).toBe(stored - 1);
});

it("rejects live actors whose contexts fill the heap, and gives an ended actor's place to the next", async () => {
  const usedBytes = v8.getHeapStatistics().used_heap_size;
  limitHeap(2 * usedBytes + 64 * MIB);
  await using app = await startApp({ name: "editor", storage: "memory", logger: recorder().logger });
  const machine = createMachine({ context: () => ({ cells: Array.from({ length: MIB / 8 }, () => 0.5) }) });
  const sheets = app.live.of(liveKind("sheet", machine));
  const first = await sheets.start("first");
  const fillHeap = async (): Promise<void> => {
    for (let n = 0; n < (2 * usedBytes) / MIB + 128; n++) await sheets.start(`s-${n}`);
  };
  await expect(fillHeap()).rejects.toMatchObject({ code: "ACTOR_OVERLOADED" });
  await first.stop();
  await sheets.start("next");
});

it("rejects only new tasks on another storage, and takes them again after a deletion", async () => {
  limitHeap(48 * MIB);
  const { logger, warnings } = recorder();
  await using app = await startApp({ name: "archive", storage: "memory", actors: [scan], logger });
  const create = (id: number): Promise<unknown> =>
    app.tasks.create({ type: "scan", id: `t-${id}`, input: "x".repeat(60_000) });
  const fillQueue = async (): Promise<void> => {
    for (let id = 0; id < 1_000; id++) await create(id);
  };
  const message = expect.stringMatching(/memory is full.*--max-old-space-size/) as string;
  await expect(fillQueue()).rejects.toMatchObject({ reason: "TOO_MANY_TASKS", message });
  const events = warnings.map(({ event }) => event).filter((event) => event?.startsWith("app."));
  expect(events).toEqual(["app.memoryNearlyFull", "app.memoryFull"]);
  expect(await create(0)).toMatchObject({ isNew: false });
  await app.actors.of(scan).create("elsewhere", image);
  for (const id of ["t-0", "t-1"]) {
    await app.tasks.cancel(id);
    await app.tasks.delete(id);
  }
  expect(await create(1_000)).toMatchObject({ isNew: true });
});

it("rejects writes to the store before they fill the heap, and takes them again after a deletion", async () => {
  limitHeap(48 * MIB);
  await using app = await startApp({ name: "archive", storage: "memory", logger: recorder().logger });
  const fillStore = async () => {
    for (let id = 0; id < 1_000; id++) await app.store.put(`k-${id}`, "x".repeat(60_000));
  };
  const message = expect.stringMatching(/memory is full/) as string;
  await expect(fillStore()).rejects.toMatchObject({ reason: "STORE_FULL", message });
  expect(await app.store.get("k-0")).not.toBeNull();
  for (let id = 0; id < 5; id++) await app.store.delete(`k-${id}`);
  await expect(app.store.put("small", 1)).resolves.toBeDefined();
});

it("forgets the store's history before it rejects work", async () => {
  limitHeap(48 * MIB);
  await using app = await startApp({ name: "archive", storage: "memory", logger: recorder().logger });
  for (let count = 0; count < 300; count++) await app.store.put("report", "x".repeat(60_000));
  expect(await app.tasks.create(double, 1)).toMatchObject({ isNew: true });
});

it.each([
  ["--max-old-space-size=64", 256, 64],
  ["--max-old-space-size=32 --max_old_space_size=128", 320, 128],
  ["--max-semi-space-size=128", 512, 128],
  ["", 260, 208],
])("leaves the young generation out of the heap with the flags '%s'", (flags, limitMib, oldMib) => {
  limitHeap(limitMib * MIB);
  vi.stubEnv("NODE_OPTIONS", flags);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(memoryOfProcess().heapBytes / MIB / oldMib).toBeCloseTo(1, 1);
});

it("names the memory if that is the smaller limit", () => {
  const footprint = new Footprint();
  const memory = { heapBytes: 4_096 * MIB, totalBytes: 4 * MIB };
  const limit = new MemoryLimit(
    new Set([footprint]),
    memory,
    resolveAppOptions({ name: "archive", storage: "memory", logger: recorder().logger }),
  );
  const row = [1, "text", { image: new Uint8Array(MIB) }];
  footprint.replace("key", undefined, row);
  expect(limit.whyFull()).toContain("give the process more memory");
  footprint.replace("key", row, undefined);
  expect(footprint).toMatchObject({ heapBytes: 0, contentBytes: 0 });
});

function limitOn(storage: string, memory: Memory): MemoryLimit {
  return new MemoryLimit(new Set(), memory, resolveAppOptions({ name: "chat", storage, logger: recorder().logger }));
}

it("takes live actors and writes while the real heap has space, whatever the estimate of the actors", () => {
  const heapBytes = 2 * v8.getHeapStatistics().used_heap_size + 32 * MIB;
  const limit = limitOn("memory", { heapBytes, totalBytes: 4 * heapBytes });
  limit.addActorBytes(2 * heapBytes);
  expect([limit.whyFull(ADMISSION_SHARE), limit.whyFull()]).toEqual([null, null]);
  limit.add(heapBytes / 2 - 9 * MIB);
  expect(limit.whyFull()).toContain("most of it is live actors");
});

it.each([
  ["file:data", false],
  ["memory", false],
  ["postgres://localhost/chat", true],
])("advises more replicas for live actors only if the storage allows them (%s)", (storage, isAdvised) => {
  const limit = limitOn(storage, { heapBytes: 64 * MIB, totalBytes: 4_096 * MIB });
  limit.add(64 * MIB);
  expect(limit.whyFull()?.includes("add replicas")).toBe(isAdvised);
});
