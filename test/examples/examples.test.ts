/** Every example does what it says at its top, as a process of its own. */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterEach, describe, expect, inject, it } from "vitest";
import { findNatsServer } from "../support/servers/find-nats-server.js";
import { unexpectedStderr } from "../support/failure-warnings.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { freePort } from "../support/ports.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";
import { folderWith } from "../workstreams/kit.js";
import { keepAsking } from "./keep-asking.js";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

/** The names of the examples that have a test below. */
const TESTED = [
  "consensus",
  "inspector",
  "leader",
  "model-based-test",
  "pipeline",
  "quick-start",
  "repository-review",
  "rolling-deploy",
  "service",
  "simulated-tree",
  "singleton",
  "stock",
  "supervised-process",
  "supervised-remote",
  "supervised-worker",
  "tasks",
  "token-pool", // in test/package/docs-tutorial.test.ts
  "workflow-approval", // in test/postgres
  "workflow-patterns",
  "workstream-patterns",
];

const running = new Set<ChildProcess>();
afterEach(() => {
  for (const child of running) child.kill("SIGKILL");
});

function start(name: string, env: NodeJS.ProcessEnv = {}) {
  return startProgram([join(inject("programs"), `examples/${name}.js`)], env);
}

function startProgram(args: readonly string[], env: NodeJS.ProcessEnv, cwd = ROOT) {
  const { NATS_URL: _url, FORCE_COLOR: _color, ...inherited } = process.env;
  const child = spawn(process.execPath, args, {
    cwd,
    env: { ...inherited, ...env },
    stdio: ["ignore", "pipe", "pipe"],
  });
  running.add(child);
  child.once("exit", () => running.delete(child));
  return child;
}

/** Runs an example to its end, which must be a good one, and returns its output. */
async function run(name: string, env?: NodeJS.ProcessEnv): Promise<string> {
  return outputOf(start(name, env), name);
}

async function outputOf(child: ReturnType<typeof start>, name = ""): Promise<string> {
  const [stdout, stderr, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "exit")]);
  expect({ code, stderr: unexpectedStderr(name, stderr) }).toEqual({ code: 0, stderr: "" });
  return stdout;
}

it("has a test for every example", () => {
  const names = readdirSync(`${ROOT}/examples`)
    .filter((file) => file.endsWith(".ts"))
    .map((file) => file.replace(/\.ts$/, ""));
  expect(names.toSorted()).toEqual(TESTED);
});

describe("the quick start", () => {
  it("commands a child, run as its first lines say", async () => {
    const child = startProgram(["--import", "tsx", "examples/quick-start.ts"], {});
    expect(await outputOf(child)).toBe("{ reserved: 2 }\n");
  });
});

describe.each([[[]], [["--processes"]]])("workstreams %j", (flags: readonly string[]) => {
  async function runWith(name: string, ...args: readonly string[]): Promise<string> {
    const program = join(inject("programs"), `examples/${name}.js`);
    const child = startProgram([program, ...args, ...flags], { NATS_SERVER: await findNatsServer() });
    return outputOf(child, [name, ...flags].join(" "));
  }

  it("change, test and document a project", async () => {
    const output = await runWith("workstream-patterns");
    expect(output).toContain("modernized: { cart: 1, tax: 1 }\ntests passed: [ 'integration.mjs', 'unit.mjs' ]");
    expect(output).toContain("missing: nothing\nthe project has API.md, EXAMPLES.md, README.md, src, test\n");
  });

  it("review a repository", async () => {
    const output = await runWith(
      "repository-review",
      await folderWith({ "a.js": "eval(x);", "lib/b.py": "\neval(y) # FIXME" }),
    );
    expect(output).toContain("## security\n2 findings in 2 files\n- a.js:1: code is made from text\n- lib/b.py:2:");
    expect(output).toContain("## maintainability\n1 findings in 2 files");
    expect(output.includes("security went on elsewhere")).toBe(flags.length > 0);
  });
});

describe("the shop", () => {
  it("is deployed anew under load, and every order is answered", async () => {
    await using server = await startNatsServer();
    expect(await run("rolling-deploy", { NATS_URL: server.url })).toMatch(
      /^\d+ × A1 packed by v1\n\d+ × A1 packed by v2\n$/,
    );
  });
});

describe("a simulated tree", () => {
  it("survives faults without a double reservation", async () => {
    expect(await run("simulated-tree")).toMatch(
      /^20 seeds: 800 faults, \d+ orders reserved, none twice, and every tree/,
    );
  });
});

describe("a supervised child", () => {
  it.each(["worker", "process"])("in a %s of its own crashes and comes back", async (kind) => {
    const lines = (await run(`supervised-${kind}`)).trimEnd().split("\n");
    expect(lines).toEqual([
      "orders 1 started",
      "orders 1 ready",
      "A1 reserved by incarnation 1",
      "orders 1 restarting: exit code 1",
      "crash: unknown",
      "orders 2 started",
      "orders 2 ready",
      "A1 reserved by incarnation 2",
      "orders 2 terminated: shutdown",
    ]);
  });

  it("that is remote recovers by itself and is redeployed by others", async () => {
    const lines = (await run("supervised-remote")).trimEnd().split("\n");
    expect(lines).toContain("orders: alive → failed");
    expect(lines.slice(-3)).toEqual(["a newer incarnation: true", "orders: alive → left", "shutdown"]);
  });
});

describe("three members of Raft", () => {
  it("keep their data through the leader's death, fence its lock, and meet at a barrier", async () => {
    const story = [
      String.raw`^([abc]) is elected, and stores 25 orders\n`,
      String.raw`\1 holds the lock with token \d+, and dies\n`,
      String.raw`(?!\1)([abc]) is elected, reads 25 orders, and gets the lock with token \d+\n`,
      String.raw`a late write with \1's token is rejected: STALE_TOKEN\n`,
      String.raw`\1 restarts from its folder, and reads 25 orders\n`,
      String.raw`(?:[abc] arrives at the barrier\n){3}(?:[abc] passes the barrier\n){3}$`,
    ];
    expect(await run("consensus")).toMatch(new RegExp(story.join("")));
  });
});

describe("a task", () => {
  it("says why it waits, finds its worker and gets help", async () => {
    expect(await run("tasks")).toMatch(
      /^no worker for review has rust.*\n#123 is approved, built by rustc\n.*\nblocker.resolved by team.admin\n$/,
    );
  });
});

describe("batches", () => {
  it("index every item, and give one that fails a task of its own", async () => {
    expect(await run("batches/main")).toBe("25 items in 3 batches; 1 needed a task of its own\n");
  });
});

describe("a machine outside the tree", () => {
  it("follows its node", async () => {
    expect(await run("follow-node/checkout")).toBe("open\nclosed\n");
  });
});

describe("a node's machine", () => {
  it("emits an event to a listener in its process", async () => {
    expect(await run("emit/door")).toBe("3\n");
  });
});

describe("the hub's configuration", () => {
  it("is valid for nats-server", async () => {
    const cwd = await folderWith({});
    const program = join(inject("programs"), "examples/hub/configure.js");
    await outputOf(startProgram([program], { HQ_PASSWORD: "office", S17_PASSWORD: "site" }, cwd));
    const { stderr } = await promisify(execFile)(await findNatsServer(), ["-t", "-c", "hub.conf"], { cwd });
    expect(stderr).toContain("is valid");
  });
});

describe("the long import", () => {
  it("continues after its last checkpoint when it is killed", async () => {
    await using postgres = await startPostgres(await findPostgres());
    const cwd = await folderWith({ "codes.txt": Array.from({ length: 15_000 }, (_, code) => code).join("\n") });
    const program = join(inject("programs"), "examples/long-import/import.js");
    const env = { DATABASE_URL: postgres.connectionString };
    const killInSecondBatch = `data:text/javascript,console.log = (line) => line === "imported 10000" && process.kill(process.pid, "SIGKILL")`;

    const killed = startProgram(["--import", killInSecondBatch, program], env, cwd);
    await once(killed, "exit");
    const output = await text(startProgram([program], env, cwd).stdout);
    expect(output).toBe("imported 10000\nimported 15000\ndone: 15000\n");
  });
});

describe("the saga", () => {
  it("ships an approved order, and refunds a rejected one", async () => {
    expect(await run("saga/main")).toBe("parcel to Oslo\nrefund pay-900\n{ retry: false }\n");
  });
});

describe("the stock", () => {
  it("stays right while those who sell from it are killed with its lock", async () => {
    const lines = (await run("stock")).trimEnd().split("\n");
    expect(lines.slice(0, -1).toSorted()).toEqual(["ann: SIGKILL", "ann: SIGKILL", "bob: SIGKILL", "bob: SIGKILL"]);
    expect(lines.at(-1)).toBe("900 of 1000 are left, 100 orders are sold");
  });
});

describe("the singleton", () => {
  it("answers from another process, with a greater token, after its replica is killed", async () => {
    await using server = await startNatsServer();
    await using postgres = await startPostgres(await findPostgres());
    const child = start("singleton", { NATS_URL: server.url, DATABASE_URL: postgres.connectionString });
    const [stdout, stderr, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "exit")]);
    expect({ code, stderr }).toMatchObject({ code: 0 });
    const [before, after] = stdout.matchAll(/runs in process (\d+) with token (\d+)/g);
    expect(stdout).toContain(`killed process ${before?.[1]};`);
    expect(after?.[1]).not.toBe(before?.[1]);
    expect(Number(after?.[2])).toBeGreaterThan(Number(before?.[2]));
  });
});

describe("the leader", () => {
  it("is one of three replicas, and the next one when it is killed or ends in order", async () => {
    await using server = await startNatsServer({ jetstream: true });
    const terms: { pid: number; token: number }[] = [];
    const replicas = [1, 2, 3].map(() => start("leader", { NATS_URL: server.url }));
    for (const { stdout } of replicas) {
      stdout.on("data", (chunk: Buffer) => {
        const [, pid, token] = /^(\d+) leads with token (\d+)$/m.exec(chunk.toString()) ?? [];
        if (pid !== undefined) terms.push({ pid: Number(pid), token: Number(token) });
      });
    }
    for (const [index, signal] of (["SIGKILL", "SIGTERM", "SIGTERM"] as const).entries()) {
      await expect.poll(() => terms.length).toBe(index + 1);
      const leader = replicas.find(({ pid }) => pid === terms[index]?.pid) as ChildProcess;
      const ended = once(leader, "exit");
      leader.kill(signal);
      expect(await ended).toEqual(signal === "SIGKILL" ? [null, signal] : [0, null]);
    }
    expect(new Set(terms.map(({ pid }) => pid)).size).toBe(3);
    expect(terms.map(({ token }) => token)).toEqual(terms.map(({ token }) => token).toSorted((a, b) => a - b));
  });
});

describe("the pipeline", () => {
  it("synchronizes, asks upward, reports progress and decides by quorum", async () => {
    const lines = (await run("pipeline")).trimEnd().split("\n");
    expect(lines[0]).toBe("settings: version 1");
    expect(lines.filter((line) => line.startsWith("progress: "))).toContain("progress: north 3/3");
    expect(lines.filter((line) => !line.startsWith("progress: "))).toEqual([
      "settings: version 1",
      "north: completed 20.50 °C",
      "south: completed 19.75 °C",
      "attic: cancelled CANCELLED",
      "decided by 2 of 3",
    ]);
  });
});

describe("the inspector", () => {
  it("shows the transitions of every node, as they come through Stately's relay", async () => {
    const stdout = await run("inspector", { PORT: String(await freePort()) });
    expect(stdout).toMatch(/^the inspector is at http:\/\/localhost:\d+$/m);
    expect(stdout).toContain("shop: created → DISCONNECTED by xstate.init");
    expect(stdout).toContain("shop: CONNECTING → SYNCHRONIZED by children.changed");
    expect(stdout).toContain("shop.orders: DISCONNECTED → SYNCHRONIZED by coordination.requested");
    expect(stdout).toContain("shop: SYNCHRONIZED → DEGRADED by children.changed");
    expect(stdout).toContain("shop.orders is a child of shop");
    expect(stdout).toContain("shop sends COORD_INIT to shop.orders");
    expect(stdout).not.toContain("recoveryTimeout");
  });
});

describe("the model-based test", () => {
  it("drives a real node through generated paths, recovery from failure included", async () => {
    const stdout = await run("model-based-test");
    expect(stdout).toContain("clean up → DISCONNECTED, retry → CONNECTING");
    expect(stdout).toMatch(/^\d+ paths driven through a real node, 5 of 5 states reached, no difference$/m);
  });
});

/** The address in the first line that the service prints. */
async function addressOf(child: ReturnType<typeof start>): Promise<string> {
  const ended = once(child, "exit").then(async () => {
    throw new Error(`the service ended: ${await text(child.stderr)}`);
  });
  const [line] = (await Promise.race([once(child.stdout, "data"), ended])) as [Buffer];
  ended.catch(() => {});
  return /http:\S+/.exec(line.toString())?.[0] ?? "";
}

/** Starts the service and waits until it is up and healthy. */
async function startService(env: NodeJS.ProcessEnv = {}) {
  const child = start("service", { PORT: "0", ...env });
  const url = await addressOf(child);
  const rest = text(child.stdout);
  const get = async (path: string) => {
    const response = await fetch(url + path);
    const body: unknown = await response.json();
    return { status: response.status, body };
  };
  await expect.poll(async () => (await get("/health")).status).toBe(200);
  const terminate = async () => {
    const ended = once(child, "exit");
    child.kill("SIGTERM");
    const [code] = await ended;
    return { code, stdout: await rest };
  };
  return { url, get, terminate };
}

describe("the service", () => {
  it("answers by itself, tells its health and leaves in order on SIGTERM", async () => {
    const { get, terminate } = await startService();
    const health = { path: "shop", state: "SYNCHRONIZED", failure: null, nodes: 1, available: 1 };
    expect(await get("/health")).toMatchObject({ status: 200, body: health });
    expect(await get("/hello/nobody")).toMatchObject({ status: 502 });
    expect(await get("/hello/no+name")).toMatchObject({ status: 400 });
    expect(await get("/else")).toMatchObject({ status: 404 });
    const { code, stdout } = await terminate();
    const [logged = "", ...printed] = stdout.split("\n");
    expect(JSON.parse(logged)).toMatchObject({ event: "command.undelivered", path: "shop.nobody" });
    expect({ code, printed }).toEqual({ code: 0, printed: ["shop stopped", ""] });
  });

  it("is unhealthy while it has no place in the tree", async () => {
    const child = start("service", { PORT: "0", TREE_PATH: "shop.orders" });
    const response = await fetch(`${await addressOf(child)}/health`);
    expect(response.status).toBe(503);
    expect(await response.json()).toMatchObject({ path: "shop.orders", state: "DISCONNECTED" });
  });

  it("joins a tree of processes over NATS", async () => {
    await using server = await startNatsServer();
    const env = { NATS_URL: server.url };
    const [shop, orders] = await Promise.all([startService(env), startService({ ...env, TREE_PATH: "shop.orders" })]);
    expect(await shop.get("/hello/orders")).toEqual({ status: 200, body: "shop.orders greets shop" });
    expect(await orders.terminate()).toEqual({ code: 0, stdout: "shop.orders stopped\n" });
    expect(await shop.terminate()).toEqual({ code: 0, stdout: "shop stopped\n" });
  });

  // The node left at once, and the requests that needed it failed; the server closed connections that it had not looked at.
  it("answers every request that came before SIGTERM, over new and kept connections", async () => {
    await using server = await startNatsServer();
    const env = { NATS_URL: server.url };
    const [shop, orders] = await Promise.all([startService(env), startService({ ...env, TREE_PATH: "shop.orders" })]);
    let [endsAtMs, isOver] = [Infinity, false];
    const early = keepAsking(`${shop.url}/hello/orders`, 8, () => isOver);
    await expect.poll(async () => (await shop.get("/hello/orders")).status).toBe(200);
    const late = keepAsking(`${shop.url}/hello/orders`, 8, () => isOver);
    // Their first requests are on their way.
    await new Promise(setImmediate);
    endsAtMs = performance.now();
    const ended = shop.terminate().finally(() => (isOver = true));
    const answers = (await Promise.all([early, late])).flat();
    expect(await ended).toEqual({ code: 0, stdout: "shop stopped\n" });
    const before = answers.filter(({ sentAtMs }) => sentAtMs < endsAtMs);
    expect(before.length).toBeGreaterThanOrEqual(8);
    expect(before.filter(({ status }) => status !== 200)).toEqual([]);
    // Whoever comes too late is turned away, not told of a failure.
    expect(answers.filter(({ status }) => status !== 200 && status !== null)).toEqual([]);
    await orders.terminate();
  });
});

it("workflow-patterns shows each pattern", async () => {
  expect((await run("workflow-patterns")).trimEnd().split("\n")).toEqual([
    "sequential { C: 'C(B(A()))' }",
    "parallel { A: 'A()', B: 'B()', C: 'C()' }",
    "diamond { D: 'D(B(A()) C(A()))' }",
    "retry { flaky: 'attempt 3' }",
    "completed, although step slow took longer than 20 ms (timeoutMs)",
    "ExecutionError: run r1 failed at step flaky: busy",
    "re-run of [ 'flaky', 'C' ] { C: 'C(mended)' }",
    "run r1 is paused, 1 of 3 steps have ended; step flaky waits until the run is resumed",
  ]);
});
