/** The projects named "oldest XState" would pass without testing anything if some code got the current version. */
import { execFile } from "node:child_process";
import { createRequire } from "node:module";
import { promisify } from "node:util";
import * as bundle from "fractal-tree";
import { expect, it, type TestContext } from "vitest";
import { createMachine } from "xstate";
import * as oldest from "xstate-oldest";
import * as modules from "../../src/index.js";
import { XSTATE_HAS } from "../support/xstate-features.js";
import { ROOT } from "./user-shell.js";

const wantsOldest = ({ task }: TestContext): boolean => task.file.projectName?.endsWith("oldest XState") === true;

it("a test gets the XState of its project", (test) => {
  expect(createMachine({}) instanceof oldest.StateMachine).toBe(wantsOldest(test));
});

it.for([
  ["src", modules],
  ["fractal-tree", bundle],
] as const)("a node from %s runs its machine with that XState", async ([, library], test) => {
  const actors: unknown[] = [];
  const machine = createMachine({ entry: ({ self }) => void actors.push(self) });
  await using node = library.createNode({ path: "shop", transport: library.memoryTransport(), machine });
  await node.start();
  await library.machineAt(node, "shop").get();
  expect(actors.map((actor) => actor instanceof oldest.Actor)).toEqual([wantsOldest(test)]);
});

it("@xstate/graph gets that XState", async (test) => {
  await import("@xstate/graph");
  const require = createRequire(import.meta.url);
  const required = require.cache[require.resolve("@xstate/graph")]?.children ?? [];
  const classes = required.flatMap(({ exports }) => exports.Actor ?? []);
  expect(classes.map((Actor) => Actor === oldest.Actor)).toEqual([wantsOldest(test)]);
});

it("a process that a test starts gets that XState", async (test) => {
  const args = ["--input-type=module", "--eval", 'console.log(import.meta.resolve("xstate"))'];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: ROOT });
  expect(stdout).toContain(wantsOldest(test) ? "/node_modules/xstate-oldest/" : "/node_modules/xstate/");
});

it("only the oldest XState lacks the features for which tests are skipped", (test) => {
  expect(new Set(Object.values(XSTATE_HAS))).toEqual(new Set([!wantsOldest(test)]));
});
