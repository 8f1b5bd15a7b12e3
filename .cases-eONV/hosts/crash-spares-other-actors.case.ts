// One actor's invocation ends its host's process each time that it runs: the healthy actors of that host finish their work all the same.
import { rmSync, writeFileSync } from "node:fs";
import { childProcess, createNode, memoryLog, memoryTransport } from "fractal-tree";
import { actors } from "fractal-tree/actors";
import { hosting } from "fractal-tree/services";
import { verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const { connectionString } = await postgresServer();
const program = new URL(`./uploads-${process.pid}.mjs`, import.meta.url);
process.on("exit", () => rmSync(program));
writeFileSync(
  program,
  `
  import { setTimeout as sleep } from "node:timers/promises";
  import { createNode, runChild } from "fractal-tree";
  import { actorKind, actors, postgresActors } from "fractal-tree/actors";
  import { createMachine, fromPromise } from "xstate";
  const resize = fromPromise(({ input }) => (input === "corrupt" ? sleep(500).then(() => process.exit(1)) : sleep(2_500)));
  const upload = actorKind("upload", createMachine({
    context: ({ input }) => ({ file: input }),
    initial: "resizing",
    states: { resizing: { invoke: { id: "resize", src: resize, input: ({ context }) => context.file, onDone: "resized" } }, resized: {} },
  }));
  await runChild(({ path, transport }) => {
    const node = createNode({ path, transport });
    void actors(node).host([upload], { state: postgresActors({ connectionString: ${JSON.stringify(connectionString)}, shards: 4 }) });
    return node;
  });`,
);
const children = [{ id: "host", start: childProcess(program, { execArgv: [] }) }];
const supervision = { backoff: { baseMs: 10, maxMs: 50 }, childIntensity: 1_000, intensity: 1_000 };
const shop = createNode({ path: "shop", transport: memoryTransport(), children, supervision, ...hosting(memoryLog()) });
await shop.start();

const uploads = actors(shop).of("upload");
const healthy = ["cat", "dog", "owl"];
await Promise.all([...healthy, "corrupt"].map((file) => uploads.create(file, file, { timeoutMs: 60_000 })));
const ends = await Promise.all(
  healthy.map((id) =>
    uploads.until(id, "resized", { timeoutMs: 50_000 }).then(
      () => "resized",
      () => "not resized",
    ),
  ),
);
const corrupt = await uploads.explain("corrupt").then(({ status, invocations }) => ({ status, invocations }), String);
await shop.stop();
verdict(
  ends.every((end) => end === "resized"),
  { ends, corrupt },
);
