/** An application on a folder takes only as much data as its process can load again. */
import v8 from "node:v8";
import { syncBuiltinESMExports } from "node:module";
import { expect, it, onTestFinished, vi } from "vitest";
import { createMachine } from "xstate";
import { Footprint } from "../../machines/log/footprint.js";
import { actorKind, type App, startApp } from "../../src/app.js";
import { FolderLimit } from "../../src/app/folder-limit.js";
import { realClock } from "../../src/base/time/real-clock.js";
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
  limitHeap(96 * MIB);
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

it("names the memory if that is the smaller limit", () => {
  const footprint = new Footprint();
  const memory = { heapBytes: 4_096 * MIB, totalBytes: 4 * MIB };
  const limit = new FolderLimit(new Set([footprint]), memory, { name: "archive", clock: realClock, ...recorder() });
  const row = [1, "text", { image: new Uint8Array(MIB) }];
  footprint.replace("key", undefined, row);
  expect(limit.whyFull()).toContain("give the process more memory");
  footprint.replace("key", row, undefined);
  expect(footprint).toMatchObject({ heapBytes: 0, contentBytes: 0 });
});
