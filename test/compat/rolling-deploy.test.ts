/** A tree's processes of the previous release are replaced one by one with this build's, while its services are in use. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { createMachine } from "xstate";
import type { Endpoint } from "../../src/index.js";
import { temporaryFolder } from "../package/user-shell.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";
import { sized } from "../support/sample.js";
import { importAll, type Release } from "./entry-points.js";
import { WAIT } from "./expectations.js";
import { modulesOf, PREVIOUS } from "./releases.js";

const PROGRAM = new URL("deployed-process.mjs", import.meta.url);

/** Two workers and the root. In this order, each worker runs under an old root and under a new one. */
const SLOTS = ["a", "root", "b"] as const;

/** How often the workers declare that their schedules fire. */
const TICK_MS = 500;

/** A second deploy replaces this build with itself. */
const DEPLOYS = sized({ sample: 1, whole: 2 });

const ENGINES = ["log", "postgres"] as const;

interface Deployed {
  /** Throws if the process has exited. */
  count(message: "leads" | "round" | "timer" | "message" | "report" | "bill"): number;
  stop(): Promise<void>;
}

function start(settings: object): Deployed {
  const child = fork(PROGRAM, [JSON.stringify({ ...settings, tickMs: TICK_MS, patienceMs: PATIENCE_MS })], {
    execArgv: [],
  });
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

/* oxlint-disable vitest/expect-expect -- the audits make the assertions */
test("each event, timer, message and tick counts once during a deploy", async () => {
  await using server = await startNatsServer({ jetstream: true });
  await using postgres = await startPostgres(await findPostgres());
  await using shared = await temporaryFolder();
  const settings = { servers: server.url, folder: shared.folder, database: postgres.connectionString };
  const running = await deploy(settings);
  await using audit = await startAudit(server.url, shared.folder);
  await expectEachTickOnce(audit);
  await expectEachOrderOnce(audit);
  await Promise.all([running.a.stop(), running.b.stop()]);
  await expectLocksAndTasks(audit);
});

type Running = Record<(typeof SLOTS)[number], Deployed>;

async function deploy(settings: {
  readonly servers: string;
  readonly folder: string;
  readonly database: string;
}): Promise<Running> {
  const [previous, current] = await Promise.all([modulesOf(PREVIOUS), modulesOf("current")]);
  let started = 0;
  const launch = (slot: keyof Running, modules: readonly string[]): Deployed =>
    start({ ...settings, role: slot === "root" ? slot : "worker", id: `${slot}-${++started}`, modules });
  const running = { root: launch("root", previous), a: launch("a", previous), b: launch("b", previous) };
  const untilAllWork = async (): Promise<void> => {
    await expect.poll(() => running.root.count("leads")).toBeGreaterThan(0);
    const workers = [running.a, running.b];
    await Promise.all(workers.map((worker) => untilMore(() => worker.count("round"), 5)));
    const effects = ["timer", "message", "report", "bill"] as const;
    await Promise.all(effects.map((kind) => untilMore(() => running.a.count(kind) + running.b.count(kind))));
  };

  await untilAllWork();
  for (let round = 0; round < DEPLOYS; round++) {
    for (const slot of SLOTS) {
      const replaced = running[slot];
      running[slot] = launch(slot, current);
      await replaced.stop();
      await untilAllWork();
    }
  }
  return running;
}

async function untilMore(count: () => number, than = 0): Promise<void> {
  const before = count();
  await expect.poll(count).toBeGreaterThan(before + than);
}

interface Audit extends AsyncDisposable {
  readonly api: Release;
  readonly auditor: Endpoint;
  /** The lines that the workers have written to a file. */
  linesOf(this: void, name: string): Promise<readonly string[]>;
}

async function startAudit(servers: string, folder: string): Promise<Audit> {
  const api = await importAll(await modulesOf("current"));
  const transport = await api.connectNats({ servers, tree: "acme" });
  const auditor = api.createClient({ root: "shop", name: "auditor", transport, commandTimeoutMs: PATIENCE_MS });
  return {
    api,
    auditor,
    linesOf: async (name) => (await readFile(join(folder, name), "utf8")).trimEnd().split("\n"),
    [Symbol.asyncDispose]: () => auditor.stop({ timeoutMs: 100 }).then(() => transport.close()),
  };
}

async function expectLocksAndTasks({ api, auditor, linesOf }: Audit): Promise<void> {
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
}

/** The workers still run, so later ticks are left out. */
async function expectEachTickOnce({ linesOf }: Audit): Promise<void> {
  for (const file of ["report", "bill"]) {
    const all = async () => (await linesOf(file)).map((time) => Date.parse(time));
    const lastMs = Math.max(...(await all()));
    const ticks = async () => (await all()).filter((ms) => ms <= lastMs).toSorted((one, other) => other - one);
    const gaps = async () => (await ticks()).filter((ms, index) => ms !== lastMs - index * TICK_MS);
    await expect.poll(gaps).toEqual([]);
  }
}

/** The workers still run, so later orders are left out. */
async function expectEachOrderOnce({ api, auditor, linesOf }: Audit): Promise<void> {
  const orders = (await linesOf("orders")).toSorted();
  const placed = new Set(orders);
  for (const engine of ENGINES) {
    const ledgers = api.actors(auditor).of(api.actorKind(`ledger-${engine}`, createMachine({})));
    for (const list of ["placed", "expired"]) {
      const entries = async () => {
        const { context } = (await ledgers.get("main")) ?? expect.fail("the ledger is gone");
        return (context[list] as readonly string[]).filter((id) => placed.has(id));
      };
      await expect.poll(async () => new Set(await entries()).size).toBe(placed.size);
      expect((await entries()).toSorted()).toEqual(orders);
    }
    expect(await ledgers.deadLetters()).toEqual([]);
  }
}
