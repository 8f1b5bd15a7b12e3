/** The examples that the previous release shipped are programs of its users: they compile and run on this build. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { cp, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { beforeAll, expect, inject, onTestFinished, test } from "vitest";
import { ROOT } from "../package/user-shell.js";
import { startNatsServer } from "../support/nats-server.js";
import { freePort } from "../support/ports.js";
import { findPostgres, startPostgres } from "../support/postgres.js";
import { folderWith } from "../workstreams/kit.js";
import { PREVIOUS, unpacked } from "./releases.js";

/** The examples that end by themselves and need no server, with a part of what each prints. */
const OUTPUTS: Readonly<Record<string, string | RegExp>> = {
  locks: "100 left after 50 changes at once\nshop.orders has it, shop.returns waits\n",
  "model-based-test": "5 of 5 states reached, no difference",
  pipeline: "attic: cancelled CANCELLED\ndecided by 2 of 3",
  "quick-start": "{ reserved: 2 }",
  "simulated-tree": /^20 seeds: \d+ faults, \d+ orders reserved, none twice/,
  stock: "900 of 1000 are left, 100 orders are sold",
  "supervised-in-process": "A1 reserved by incarnation 2",
  "supervised-process": "A1 reserved by incarnation 2\norders 2 terminated: shutdown",
  "supervised-remote": "a newer incarnation: true",
  "supervised-worker": "A1 reserved by incarnation 2\norders 2 terminated: shutdown",
  tasks: "#123 is approved, built by rustc",
  "workflow-patterns": "re-run of [ 'flaky', 'C' ] { C: 'C(mended)' }",
  "workstream-patterns": "missing: nothing\nthe project has API.md, EXAMPLES.md, README.md, src, test",
};

/** The examples that have a test of their own below. */
const OTHERS = ["inspector", "leader", "repository-review", "rolling-deploy", "service", "workflow-approval"];

/** Where the examples run, with the bundle of this build. */
const COMPILED = join(inject("programs"), "previous-examples");

let folder: string;
let typeErrors: string;

// The copy lies in this package, outside node_modules, so its imports of "fractal-tree" find this build.
beforeAll(async () => {
  const sources = join(await unpacked(PREVIOUS), "examples");
  folder = await mkdtemp(join(ROOT, ".examples-"));
  for (const copy of [folder, COMPILED]) await cp(sources, copy, { recursive: true });
  const config = {
    extends: "../tsconfig.json",
    compilerOptions: { noEmit: false, rootDir: ".", outDir: COMPILED },
    include: ["**/*.ts"],
    exclude: ["chat/page"],
  };
  await writeFile(join(folder, "tsconfig.json"), JSON.stringify(config));
  typeErrors = await promisify(execFile)(join(ROOT, "node_modules/.bin/tsc"), ["-p", folder]).then(
    () => "",
    (error: Error & { readonly stdout?: string }) => error.stdout || error.message,
  );
  return () => rm(folder, { recursive: true });
});

function start(name: string, env: NodeJS.ProcessEnv = {}, ...args: readonly string[]) {
  const {
    NATS_URL: _nats,
    DATABASE_URL: _database,
    PROVIDER_URL: _provider,
    FORCE_COLOR: _color,
    ...rest
  } = process.env;
  const child = spawn(process.execPath, [join(COMPILED, `${name}.js`), ...args], { env: { ...rest, ...env } });
  onTestFinished(() => void child.kill("SIGKILL"));
  let [stdout, stderr] = ["", ""];
  child.stdout.setEncoding("utf8").on("data", (text: string) => (stdout += text));
  child.stderr.setEncoding("utf8").on("data", (text: string) => (stderr += text));
  const closed = once(child, "close");
  /** Resolves with the output, once the example has ended without an error. */
  const ended = async (signal?: "SIGTERM"): Promise<string> => {
    if (signal !== undefined) child.kill(signal);
    expect({ code: (await closed)[0], stderr }).toEqual({ code: 0, stderr: "" });
    return stdout;
  };
  const printed = async (pattern: RegExp): Promise<string> => {
    await expect.poll(() => child.exitCode !== null || pattern.test(stdout)).toBe(true);
    return pattern.exec(stdout)?.[0] ?? expect.fail(stdout + stderr);
  };
  return { ended, printed };
}

test("every example compiles, and has a test", async () => {
  expect(typeErrors).toBe("");
  const names = (await readdir(folder)).filter((file) => file.endsWith(".ts")).map((file) => file.slice(0, -3));
  expect(names.toSorted()).toEqual([...Object.keys(OUTPUTS), ...OTHERS].toSorted());
});

test.for(Object.entries(OUTPUTS))("%s runs to its end", async ([name, output]) => {
  expect(await start(name).ended()).toMatch(output);
});

test("inspector shows transitions", async () => {
  const output = await start("inspector", { PORT: String(await freePort()) }).ended();
  expect(output).toContain("shop: CONNECTING → SYNCHRONIZED");
});

test("repository-review reports its findings", async () => {
  const output = await start("repository-review", {}, await folderWith({ "a.js": "eval(x);" })).ended();
  expect(output).toContain("- a.js:1: code is made from text");
});

test("leader is elected, and rolling-deploy answers every order", async () => {
  await using server = await startNatsServer({ jetstream: true });
  const leader = start("leader", { NATS_URL: server.url });
  await leader.printed(/leads with token \d+/);
  await leader.ended("SIGTERM");
  const output = await start("rolling-deploy", { NATS_URL: server.url }).ended();
  expect(output).toMatch(/^\d+ × A1 packed by v1\n\d+ × A1 packed by v2\n$/);
});

test("workflow-approval continues its run in a second process", async () => {
  await using postgres = await startPostgres(await findPostgres());
  const run = () => start("workflow-approval", { DATABASE_URL: postgres.connectionString }).ended();
  expect(await run()).toContain("waits for the signal approval");
  expect(await run()).toBe("ada has approved; paid: 4200\n");
});

test("service becomes healthy and stops", async () => {
  const service = start("service", { PORT: "0" });
  const url = await service.printed(/http:\S+/);
  await expect.poll(async () => (await fetch(`${url}/health`)).status).toBe(200);
  expect(await service.ended("SIGTERM")).toContain("shop stopped");
});

test("order-service charges an order, tracks its parcel and refunds it", async () => {
  const service = start("order-service/service", { PORT: "0" });
  const url = await service.printed(/(?<=listens on )\S+/);
  const post = (path: string, body: object): Promise<Response> =>
    fetch(url + path, { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) });
  expect((await post("/orders", { id: "a", email: "a@example.org", cents: 500 })).status).toBe(202);
  await service.printed(/\/charges .*cents: 500/s);
  expect(await (await post("/orders/a/scans", { id: "1", type: "scanned" })).json()).toMatchObject({ value: "moving" });
  expect((await fetch(`${url}/orders/a`, { method: "DELETE" })).status).toBe(200);
  await service.printed(/\/refunds .*cents: 500/s);
  await service.ended("SIGTERM");
});

test("chat starts on a folder, gives a session and stops", async () => {
  const port = String(await freePort());
  const chat = start("chat/server", { PORT: port, DATABASE_URL: `file:${await folderWith()}` });
  const url = await chat.printed(/http:\S+/);
  expect(await (await fetch(`${url}/session`, { method: "POST" })).json()).toHaveProperty("id");
  await chat.ended("SIGTERM");
});
