/** Every module that an application loads adds to the time of its start. */
import { expect, it } from "vitest";
import { loadedBy } from "../support/built-modules.js";

it("fractal-tree/app loads the code of a storage or a server only when a set-up uses it", () => {
  const loaded = loadedBy("dist/src/app.js");
  expect(loaded).toContain("src/app/replica/replica.ts");
  const optional = /^pg$|nats|jet-stream|\/raft\/|\/dashboard\/|\/gateway\/|postgres\/database|log-actors/;
  expect(loaded.filter((file) => optional.test(file))).toEqual([]);
});

it("fractal-tree/actors does not load the code that runs a node's machine or a live actor", () => {
  const loaded = loadedBy("dist/src/actors.js");
  expect(loaded).toContain("src/actors/live/send-to-actor.ts");
  expect(loaded.filter((file) => /machine\/host\.ts|plain-actor|live\/live\.ts/.test(file))).toEqual([]);
});
