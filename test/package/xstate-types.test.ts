/** The published declarations, compiled with both ends of the range of `xstate`. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import manifest from "fractal-tree/package.json" with { type: "json" };
import { ROOT, runAsUser, temporaryFolder } from "./user-shell.js";

const ENTRY_POINTS = Object.values(manifest.exports).flatMap((entry) => (typeof entry === "string" ? [] : entry.types));

const PROGRAM = `
import { createActor, createMachine, fromObservable, sendTo, setup, waitFor } from "xstate";
import { useSelector } from ${JSON.stringify(join(ROOT, "node_modules/@xstate/react/dist/declarations/src/useSelector.js"))};
import { actorKind, type ActorEvent } from ${JSON.stringify(join(ROOT, "dist/src/actors.js"))};
import { type App, callLive, liveKind, sendToRoom } from ${JSON.stringify(join(ROOT, "dist/src/app.js"))};
import { coordinationMachine } from ${JSON.stringify(join(ROOT, "dist/machines/index.js"))};

const order = actorKind("order", createMachine({ types: {} as { events: { type: "pay" } } }));
export const pay: ActorEvent<typeof order.machine> = { type: "pay" };
// @ts-expect-error
export const unknown: ActorEvent<typeof order.machine> = { type: "unknown" };
// @ts-expect-error
createActor(coordinationMachine, { input: {} as never }).send({ type: "unknown" });

const { actor } = ({} as App).node;
export const ready: number = (await waitFor(actor, (snapshot) => snapshot.matches("DEGRADED"))).context.counts.ready;
export const failure: string | null = useSelector(actor, ({ context }) => context.failure);
createMachine({ invoke: { src: fromObservable(() => actor) }, entry: sendTo(actor, { type: "fault.raised", reason: "" }) });
// @ts-expect-error
createMachine({ entry: sendTo(actor, { type: "uplink.lost" }) });
// @ts-expect-error
actor.subscribe((snapshot) => snapshot.matches("UNKNOWN"));

const types = {} as { input: { port: number }; context: { port: number }; events: { type: "plug" } };
const machine = setup({ types }).createMachine({ context: ({ input }) => input, initial: "idle", states: { idle: {} } });
const charger = liveKind("charger", machine, { publicContext: ({ port }) => port });
const chargers = ({} as App).live.of(charger);
await chargers.start("a", { port: 1 });
export const view: { value: "idle"; context: number } = await chargers.send("a", { type: "plug" });
// @ts-expect-error
await chargers.start("a");
// @ts-expect-error
await chargers.send("a", { type: "unknown" });
// @ts-expect-error
await chargers.list({ state: "unknown" });
// @ts-expect-error
await chargers.room("hall").broadcast({ type: "unknown" });
// @ts-expect-error
sendToRoom(charger, "hall", { type: "unknown" });
setup({ actors: { call: callLive(charger) } }).createMachine({
  // @ts-expect-error
  invoke: { src: "call", input: { id: "a", event: { type: "unknown" } } },
});
`;

test.for(["xstate-oldest", "xstate"])("the declarations compile with %s", async (name) => {
  await using project = await temporaryFolder();
  const compilerOptions = {
    strict: true,
    noEmit: true,
    module: "nodenext",
    target: "esnext",
    types: ["node"],
    typeRoots: [join(ROOT, "node_modules/@types")],
    paths: { xstate: [join(ROOT, "node_modules", name, "dist/xstate.cjs.d.mts")] },
  };
  const files = ["program.mts", ...ENTRY_POINTS.map((file) => join(ROOT, file))];
  await writeFile(join(project.folder, "program.mts"), PROGRAM);
  await writeFile(join(project.folder, "tsconfig.json"), JSON.stringify({ compilerOptions, files }));

  const compiled = runAsUser(project.folder, join(ROOT, "node_modules/.bin/tsc"));
  expect((await compiled.catch((failure: { stdout: string }) => failure)).stdout).toBe("");
  await compiled;
});
