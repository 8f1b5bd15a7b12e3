/** The calls that travel in an envelope, between a client and a host of different releases. */
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { memoryActors } from "../../src/actors/state/memory.js";
import { PATIENCE_MS } from "../support/patience.js";
import { loadRelease, PREVIOUS } from "./releases.js";

it.for([
  [PREVIOUS, "current"],
  ["current", PREVIOUS],
  ["current", "b4eaf577"],
  ["current", "e6e273f1"],
  ["current", "cc7d8752"],
  ["current", "e67a37e7"],
  ["current", "60b15800"],
  ["current", "d39edd44"],
  ["current", "ca6f2a5a"],
  ["current", "14d962d3"],
] as const)("a host of %s applies the options and filters of a client of %s", async ([hostRelease, clientRelease]) => {
  const [ofHost, ofClient] = await Promise.all([loadRelease(hostRelease), loadRelease(clientRelease)]);
  const options = { transport: ofHost.memoryTransport(), commandTimeoutMs: PATIENCE_MS };
  const machine = createMachine({ initial: "shut", states: { shut: { on: { push: "open" } }, open: {} } });
  await using host = ofHost.createNode({ path: "shop", ...options });
  await host.start();
  await ofHost.actors(host).host([ofHost.actorKind("door", machine)], { state: memoryActors() });
  await using client = ofClient.createClient({ root: "shop", name: "operator", ...options });
  await client.ready({ timeoutMs: PATIENCE_MS });
  const doors = ofClient.actors(client).of("door");

  await doors.create("front");
  expect(await doors.send("back", { type: "push" }, { create: {} })).toMatchObject({ value: "open" });
  expect(await doors.list({ updatedBeforeMs: 1 })).toEqual([]);
  expect(await doors.deleteMany({ state: "shut" })).toMatchObject({ count: 1 });
  expect(await doors.list({ updatedSinceMs: 1 })).toMatchObject([{ id: "back" }]);
});
