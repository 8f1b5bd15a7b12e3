/** Release 0.6.0 takes over an actor and a run that hold a `Buffer`, and hands them back. */
import { createRequire } from "node:module";
import { afterAll, expect, it, onTestFinished, vi } from "vitest";
import { WAIT } from "./expectations.js";
import { emptyDatabase, stopPostgres } from "./postgres-dumps.js";
import { loadRelease } from "./releases.js";
import {
  AS_PLAIN_BYTES,
  AS_WRITTEN,
  describeFiles,
  seenByActor,
  seenByStep,
  seenByWorker,
  startArchive,
  writeBuffers,
  writeWaitingStep,
} from "./stored-buffers.js";
import { dataFolder } from "./stored-formats.js";

const [previous, current] = await Promise.all([loadRelease("60b15800"), loadRelease("current")]);
afterAll(stopPostgres);

it.for(["folder", "postgres"])(
  "0.6.0 reads plain bytes in %s, and leaves no mark on what it writes",
  async (engine) => {
    await using data = await dataFolder();
    const storage = engine === "folder" ? `file:${data.path}` : await emptyDatabase();
    await writeBuffers(current, storage);

    await using old = await startArchive(previous, storage);
    expect(await seenByActor(old)).toEqual(AS_PLAIN_BYTES);
    expect(await seenByStep(old)).toEqual(AS_PLAIN_BYTES);
    await old.workflows.rerun("scan", { from: "scan", downstream: false });
    await old.workflows.result("scan", WAIT);
    await old.stop();

    await using app = await startArchive(current, storage);
    expect(await seenByActor(app)).toEqual(AS_PLAIN_BYTES);
    const records = (await app.workflows.history("scan")).flatMap(({ steps }) => steps);
    const scans = records.filter(({ id, status }) => id === "scan" && status === "completed");
    expect(scans.map(({ result }) => describeFiles(result))).toEqual([AS_WRITTEN, AS_PLAIN_BYTES]);
  },
);

it("a worker of 0.6.0 reads plain bytes in the input of a step that waits as a task", async () => {
  // The frozen bundle of 0.6.0 loads ajv with `require`, and has no banner that defines it.
  vi.stubGlobal("require", createRequire(import.meta.url));
  onTestFinished(() => void vi.unstubAllGlobals());
  await using data = await dataFolder();
  await writeWaitingStep(current, `file:${data.path}`);
  expect(await seenByWorker(previous, `file:${data.path}`)).toEqual(AS_PLAIN_BYTES);
});
