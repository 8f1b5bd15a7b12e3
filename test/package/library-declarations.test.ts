/** A library that compiled with 0.11.0 can still emit its declarations, which must name no internal type. */
import { mkdir, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ROOT, runAsUser, temporaryFolder } from "./user-shell.js";

const LIBRARY = `
import { createMachine } from "xstate";
import { machineAt, type Node, sendToNode } from "fractal-tree";
import type {} from "fractal-tree/actors";
import { actorKind, type App, liveKind } from "fractal-tree/app";
import type { TestApp } from "fractal-tree/testing";

declare const node: Node;
const till = createMachine({ types: { events: {} as { type: "pay" } } });
const logged = <Args extends unknown[], Result>(run: (...args: Args) => Result) => (...args: Args): Result => run(...args);

export const bound = machineAt.bind(null, node);
export const instantiated = [machineAt<typeof till>, liveKind<typeof till>, actorKind<typeof till>] as const;
export const at = logged(machineAt);
export const live = logged(liveKind);
export const durable = logged(actorKind);
export const tell = logged(sendToNode);
export const typeOf = (event: Parameters<ReturnType<typeof machineAt>["send"]>[0]): string => event.type;
export const fake: Omit<TestApp, keyof App> = { nowMs: 0, writes: [], pass: async () => {} };
`;

test("a library that wraps the functions which take an address compiles with declarations", async () => {
  await using project = await temporaryFolder();
  const modules = join(project.folder, "node_modules");
  await mkdir(modules);
  await symlink(ROOT, join(modules, "fractal-tree"));
  await symlink(join(ROOT, "node_modules/xstate"), join(modules, "xstate"));
  const compilerOptions = {
    strict: true,
    declaration: true,
    noEmit: true,
    skipLibCheck: true,
    preserveSymlinks: true,
    module: "nodenext",
    target: "esnext",
    types: [],
  };
  await writeFile(join(project.folder, "library.mts"), LIBRARY);
  await writeFile(join(project.folder, "tsconfig.json"), JSON.stringify({ compilerOptions, files: ["library.mts"] }));
  const compiled = runAsUser(project.folder, join(ROOT, "node_modules/.bin/tsc"));
  expect((await compiled.catch((failure: { stdout: string }) => failure)).stdout).toBe("");
  await compiled;
});
