/** A host of release 13405a03 gets requests that it cannot serve. It must neither ignore a filter nor stay silent. */
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { memoryActors } from "../../src/actors/state/memory.js";
import { tooOldMessage } from "../../src/base/release.js";
import { PATIENCE_MS } from "../support/patience.js";
import { loadRelease } from "./releases.js";

it("a host of release 13405a03 rejects the new calls clearly, and takes part in migrateAll", async () => {
  const [old, current] = await Promise.all([loadRelease("13405a03"), loadRelease("current")]);
  const [transport, state] = [current.memoryTransport(), memoryActors()];
  const kindOf = (version: string) =>
    old.actorKind("door", createMachine({ version, initial: "shut", states: { shut: {} } }));
  await using host = old.createNode({ path: "shop", transport });
  await host.start();
  const first = await old.actors(host).host([kindOf("1")], { state });
  await using client = current.createClient({
    root: "shop",
    name: "operator",
    transport,
    commandTimeoutMs: PATIENCE_MS,
  });
  await client.ready({ timeoutMs: PATIENCE_MS });
  const doors = current.actors(client).of("door");
  await doors.create("front");

  const tooOld = tooOldMessage("the host shop");
  await expect(doors.list({ updatedBeforeMs: 1 })).rejects.toThrow(tooOld);
  await expect(doors.count({ updatedSinceMs: 1 })).rejects.toThrow(tooOld);
  await expect(doors.deleteMany({ updatedBeforeMs: 1 })).rejects.toThrow(tooOld);
  await expect(doors.import("back", { status: "active", value: "shut" })).rejects.toThrow(tooOld);
  await expect(doors.history("front")).rejects.toThrow(tooOld);
  expect(await doors.deleteMany({ state: "shut" })).toMatchObject({
    count: 0,
    failures: [{ id: "front", code: "WRONG_STATE", reason: tooOld }],
  });

  await first.stop();
  await old.actors(host).host([kindOf("2")], { state });
  expect(await doors.migrateAll()).toMatchObject({ count: 1, failed: 0 });
  expect(await doors.list()).toMatchObject([{ id: "front", version: "2" }]);
});
