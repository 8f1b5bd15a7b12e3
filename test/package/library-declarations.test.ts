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

const ASKING_LIBRARY = `
import { setup } from "xstate";
import { ask, type MachineAddress, machineAt, type Node, reply, type ReplyTo } from "fractal-tree";
import type {} from "fractal-tree/actors";
import { actorKind, type App, liveKind } from "fractal-tree/app";

declare const node: Node;
declare const app: App;
export type StockEvent = { type: "count"; sku: string; replyTo: ReplyTo<number> } | { type: "clear" };
const STOCK: MachineAddress<StockEvent> = "shop.stock";
export const stock = setup({ types: { events: {} as StockEvent } }).createMachine({
  on: { count: { actions: reply(({ event }) => event.replyTo, 1) } },
});
export const durable = actorKind("stock", stock);
export const live = liveKind("shelf", stock);

export const asks = [ask(STOCK, "count"), ask(STOCK), ask("any.path"), ask(durable, "count"), ask(live)] as const;
export const asker = setup({ actors: { count: ask(STOCK, "count"), stored: ask(durable, "count") } }).createMachine({});
export const answer = reply("" as ReplyTo<number>, 1);
export const handles = [machineAt(node, STOCK), app.actors.of(durable), app.live.of(live)] as const;
export const methods = [handles[0].ask, handles[1].ask, handles[2].ask] as const;
export const counted = handles[0].ask({ type: "count", sku: "a" });
export const spread = { ...machineAt(node, STOCK) };
export const wrapped = { ask, reply };
`;

const STREAMING_LIBRARY = `
import { contract, type Node, operation, streamCall, streamProgram } from "fractal-tree";

declare const node: Node;
export const speech = contract("speech", 1, { hear: operation<null, AsyncIterable<string>, unknown, Uint8Array>() });
export const heard = streamCall(node, "shop.speech", speech.hear, null);
export const wrapped = { streamCall, streamProgram };
`;

test.for([
  ["exports a contract that streams", STREAMING_LIBRARY],
  ["wraps the functions which take an address", LIBRARY],
  ["exports asks and handles", ASKING_LIBRARY],
] as const)("a library that %s compiles with declarations", async ([, library]) => {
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
  await writeFile(join(project.folder, "library.mts"), library);
  await writeFile(join(project.folder, "tsconfig.json"), JSON.stringify({ compilerOptions, files: ["library.mts"] }));
  const compiled = runAsUser(project.folder, join(ROOT, "node_modules/.bin/tsc"));
  expect((await compiled.catch((failure: { stdout: string }) => failure)).stdout).toBe("");
  await compiled;
});
