/** A machine node in a worker thread or a forked process, in a tree on a real NATS server. */
import { expect, test } from "vitest";
import { childProcess, createClient, createNode, machineAt, memoryTransport, workerThread } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { eventually } from "../support/eventually.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { programUrl } from "./program-url.js";

const PROGRAM = programUrl("machine.mjs");
const within = { timeoutMs: PATIENCE_MS };

test.each([
  ["a process with its own connection", (url: string) => childProcess(PROGRAM, { data: url })],
  ["a worker thread on its parent's connection", () => workerThread(PROGRAM)],
])("a machine in %s takes events, is restarted after a crash, and exits normally", async (...[, starter]) => {
  await using server = await startNatsServer();
  const transport = await connectNats({ servers: server.url, tree: "t" });
  await using _ = { [Symbol.asyncDispose]: () => transport.close() };
  const failures: object[] = [];
  const onFailure = (failure: object): undefined => void failures.push(failure);
  await using plant = createNode({
    path: "plant",
    transport,
    commands: { level: () => 7 },
    children: [
      { id: "pump", start: starter(server.url), restart: "transient", startTimeoutMs: PATIENCE_MS, onFailure },
    ],
    supervision: { backoff: { baseMs: 1 } },
  });
  await plant.start();
  await plant.until("SYNCHRONIZED", within);
  await using client = createClient({ root: "plant", name: "panel", transport });
  const pump = machineAt(client, "plant.pump");
  const seen: string[] = [];
  const watched = (async () => {
    for await (const { status, value } of pump.watch()) seen.push(status === "error" ? status : (value as string));
  })();
  await eventually(() => expect(seen).toEqual(["idle"]));

  await expect(pump.send({ type: "spin" }, within)).rejects.toMatchObject({ code: "ACTOR_ENDLESS_LOOP" });
  expect((await pump.send({ type: "start" }, within)).value).toBe("priming");
  expect((await pump.until("pumping", within)).context).toEqual({ generation: 1, level: 7 });
  await eventually(() => expect(seen).toEqual(["idle", "priming", "reading", "pumping"]));

  await expect(pump.send({ type: "jam" }, within)).rejects.toMatchObject({ code: "MACHINE_CRASHED" });
  expect((await pump.until("idle", within)).context).toEqual({ generation: 2, level: 0 });
  expect(failures).toMatchObject([{ kind: "failed", code: "JAMMED" }]);
  await eventually(() => expect(seen.at(-1)).toBe("idle"));

  expect(await pump.send({ type: "retire" }, within)).toMatchObject({ status: "done", output: 0 });
  await watched;
  await eventually(() => expect(plant.whichChildren()).toMatchObject([{ state: "stopped", generation: 2 }]));
  await expect(pump.get(within)).rejects.toMatchObject({ code: "MACHINE_NOT_RUNNING" });
  expect(failures).toHaveLength(1);
});

test('requests with ifExists: "use" share a process, and a new one after its machine has finished', async () => {
  await using server = await startNatsServer();
  const transport = await connectNats({ servers: server.url, tree: "t" });
  await using _ = { [Symbol.asyncDispose]: () => transport.close() };
  const start = childProcess(PROGRAM, { data: server.url });
  const template = { start, restart: "transient", startTimeoutMs: PATIENCE_MS } as const;
  await using plant = createNode({ path: "plant", transport, supervision: { template } });
  await plant.start();
  const use = async () => (await plant.startChild({ id: "pump" }, { ifExists: "use" })).pid;
  const retire = () => machineAt(plant, "plant.pump").send({ type: "retire" }, within);
  const pids = await Promise.all([use(), use()]);
  await retire();
  pids.push(...(await Promise.all([use(), use()])));
  expect(await retire()).toMatchObject({ status: "done" });
  expect(pids.map((pid) => pids.indexOf(pid))).toEqual([0, 0, 2, 2]);
});

test("a process that exits at once after its machine's crash still gives the reason", async () => {
  const start = childProcess(programUrl("exits-at-its-end.mjs"));
  const children = [{ id: "pump", start, restart: "temporary", startTimeoutMs: PATIENCE_MS }] as const;
  await using plant = createNode({ path: "plant", transport: memoryTransport(), logger: "silent", children });
  const exited = new Promise((resolve) => plant.on("child.exited", resolve));
  await plant.start();
  await plant.until("SYNCHRONIZED", within);
  await expect(machineAt(plant, "plant.pump").send({ type: "jam" }, within)).rejects.toThrow(/./);
  expect(JSON.stringify(await exited)).toContain('"code":"MACHINE_CRASHED"');
});
