/** Processes of the previous release are replaced one by one, and then rolled back, while locks and tasks are in use. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { temporaryFolder } from "../package/user-shell.js";
import { startNatsServer } from "../support/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { importAll } from "./entry-points.js";
import { WAIT } from "./expectations.js";
import { modulesOf } from "./releases.js";

const PROGRAM = new URL("deployed-process.mjs", import.meta.url);

/** Two workers and the root. This order pairs each release's workers with both roots and with each other. */
const SLOTS = ["a", "root", "b"] as const;

interface Deployed {
  /** Throws if the process has exited. */
  count(message: "leads" | "round"): number;
  stop(): Promise<void>;
}

function start(settings: object): Deployed {
  const child = fork(PROGRAM, [JSON.stringify({ ...settings, patienceMs: PATIENCE_MS })], { execArgv: [] });
  onTestFinished(() => void child.kill("SIGKILL"));
  const messages: unknown[] = [];
  child.on("message", (message) => messages.push(message));
  const exited = once(child, "exit");
  return {
    count(kind) {
      expect(child.exitCode).toBeNull();
      return messages.filter((message) => message === kind).length;
    },
    async stop() {
      child.kill("SIGTERM");
      expect(await exited).toEqual([0, null]);
    },
  };
}

test("an upgrade and a rollback keep the lock exclusive, and lose no write or task", async () => {
  await using server = await startNatsServer({ jetstream: true });
  await using shared = await temporaryFolder();
  const { folder } = shared;
  const releases = { previous: await modulesOf("previous"), current: await modulesOf("current") };
  let started = 0;
  const launch = (slot: (typeof SLOTS)[number], modules: readonly string[]): Deployed =>
    start({
      role: slot === "root" ? slot : "worker",
      id: `${slot}-${++started}`,
      modules,
      servers: server.url,
      folder,
    });
  const running = {
    root: launch("root", releases.previous),
    a: launch("a", releases.previous),
    b: launch("b", releases.previous),
  };
  const untilAllWork = async (): Promise<void> => {
    await expect.poll(() => running.root.count("leads")).toBeGreaterThan(0);
    for (const worker of [running.a, running.b]) {
      const before = worker.count("round");
      await expect.poll(() => worker.count("round")).toBeGreaterThan(before + 5);
    }
  };

  await untilAllWork();
  for (const modules of [releases.current, releases.previous]) {
    for (const slot of SLOTS) {
      const replaced = running[slot];
      running[slot] = launch(slot, modules);
      await replaced.stop();
      await untilAllWork();
    }
  }
  await Promise.all([running.a.stop(), running.b.stop()]);

  const linesOf = async (name: string) => (await readFile(join(folder, name), "utf8")).trimEnd().split("\n");
  const api = await importAll(releases.current);
  const transport = await api.connectNats({ servers: server.url, tree: "acme" });
  const auditor = api.createClient({ root: "shop", name: "auditor", transport });
  onTestFinished(() => auditor.stop({ timeoutMs: 100 }).then(() => transport.close()));
  const tokens = (await linesOf("tokens")).map(Number);
  expect(tokens).toEqual([...new Set(tokens)].toSorted((one, other) => one - other));
  expect(await api.stores(auditor).get("counter")).toMatchObject({ value: tokens.length });

  // The last tasks may have been created after their worker had left.
  const double = ({ input }: { readonly input: unknown }): number => Number(input) * 2;
  await api.tasks(auditor).work({ "double-a": double, "double-b": double });
  const created = (await linesOf("created")).map((line) => line.split(" "));
  const results = await Promise.all(created.map(([id = ""]) => api.tasks(auditor).result(id, WAIT)));
  expect(results).toEqual(created.map(([, expected]) => Number(expected)));
  const runs = await linesOf("runs");
  expect(new Set(runs).size).toBe(runs.length);
});
