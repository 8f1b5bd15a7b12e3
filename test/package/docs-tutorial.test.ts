/** Follows the tutorials as a reader would: saves their files, runs their commands and compares their output. */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import type { CodeBlock } from "../../docs/site/code-blocks.js";
import { managedServer } from "../postgres/managed/server.js";
import { blocksOf } from "../support/manual.js";
import { signalChild, startNatsServer } from "../support/nats-server.js";
import { freePort } from "../support/ports.js";
import { findPostgres, startPostgres } from "../support/postgres.js";

const ROOT = join(import.meta.dirname, "../..");

type Launch = (command: string) => Program;

interface Program {
  readonly child: ChildProcess;
  /** What the tutorial shows below the command. */
  readonly expected: string;
  readonly output: () => string;
  readonly closed: Promise<unknown[]>;
}

/** Saves the tutorial's files inside the package, so that they can import it by its name. */
function saveFiles(blocks: readonly CodeBlock[]): string {
  mkdirSync(join(ROOT, ".vitest-cache"), { recursive: true });
  const folder = mkdtempSync(join(ROOT, ".vitest-cache/tutorial-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const { file, code } of blocks) if (file !== null) writeFileSync(join(folder, file), code);
  return folder;
}

function run(cwd: string, command: string, variables: NodeJS.ProcessEnv, expected = ""): Program {
  const { NATS_URL: _nats, ...inherited } = process.env;
  const env = { ...inherited, ...variables };
  const child = spawn(process.execPath, ["--import", "tsx", ...command.split(" ")], { cwd, env });
  onTestFinished(() => signalChild(child, "SIGKILL", true));
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk: Buffer) => (output += String(chunk)));
  return { child, expected, output: () => output, closed: once(child, "close") };
}

/** Each launch consumes the next of the tutorial's `console` blocks, which must show the same command. */
function launcher(cwd: string, natsUrl: string, remaining: CodeBlock[]): Launch {
  return (command) => {
    const [prompt, ...lines] = remaining.shift()?.code.split("\n") ?? [];
    if (prompt !== `$ npx tsx ${command}`) throw new Error(`expected the tutorial to run ${command}, got ${prompt}`);
    return run(cwd, command, { NATS_URL: natsUrl }, lines.join("\n"));
  };
}

/** Expects a clean exit with the tutorial's output. `normalize` removes what may differ between runs. */
async function finished(program: Program, normalize = (output: string): unknown => output): Promise<void> {
  const [code] = await program.closed;
  expect({ code, output: normalize(program.output()) }).toEqual({ code: 0, output: normalize(program.expected) });
}

/** Waits for the output of a program that keeps running. */
async function ready(program: Program): Promise<Program> {
  await expect.poll(program.output).toBe(program.expected);
  return program;
}

async function pressCtrlC(program: Program): Promise<void> {
  program.child.kill("SIGINT");
  await finished(program);
}

/** Either replica may get the first call. */
const inAnyOrder = (output: string): readonly string[] => output.split(/ at |\n/).toSorted();

/** Warnings contain the process id, and arrive through another pipe than the other lines. */
function withWarningsApart(output: string): unknown {
  const lines = output.replaceAll(/^\(node:\d+\)/gm, "(node)").split("\n");
  return {
    warnings: lines.filter((line) => line.startsWith("(")),
    printed: lines.filter((line) => !line.startsWith("(")),
  };
}

test("the programs of the tutorial on nodes print what it shows", async () => {
  await using server = await startNatsServer({ jetstream: true });
  const blocks = blocksOf("nodes-tutorial.md");
  const remaining = blocks.filter(({ language }) => language === "console");
  const launch = launcher(saveFiles(blocks), server.url, remaining);
  await finished(launch("one-process.ts"));
  await finished(launch("supervisor.ts"), withWarningsApart);

  const firstRoot = await ready(launch("root.ts"));
  const blue = await ready(launch("replica.ts blue"));
  const green = await ready(launch("replica.ts green"));
  await finished(launch("order.ts"), inAnyOrder);
  await pressCtrlC(blue);
  await finished(launch("order.ts"));

  await finished(launch("enqueue.ts"));
  await pressCtrlC(firstRoot);
  const secondRoot = await ready(launch("root.ts"));
  const worker = await ready(launch("worker.ts"));

  for (const each of [worker, green, secondRoot]) await pressCtrlC(each);
  expect(remaining).toEqual([]);
});

test("the first tutorial's server runs on a folder, on PostgreSQL and with NATS", async () => {
  await using nats = await startNatsServer();
  await using postgres = await startPostgres(await findPostgres());
  const blocks = blocksOf("getting-started.md");
  const cwd = saveFiles(blocks);
  const ports: Record<string, number> = { 3000: await freePort(), 3001: await freePort() };
  const servers: Record<string, string> = { $DATABASE_URL: postgres.connectionString };
  const remaining = blocks
    .filter(({ language }) => language === "console")
    .map(({ code }) => code.replaceAll(/\b300[01]\b/g, (port) => String(ports[port])));

  const serve = (): Promise<Program> => {
    const block = remaining.shift() ?? "";
    const [, settings = "", expected] = /^\$ (.+) npx tsx server\.ts\n(.+\n)$/.exec(block) ?? expect.fail(block);
    const env: NodeJS.ProcessEnv = { PORT: String(ports[3000]) };
    for (const [, name = "", value = ""] of settings.matchAll(/(\w+)=(\S+)/g)) env[name] = servers[value] ?? value;
    return ready(run(cwd, "server.ts", env, expected));
  };
  const curl = async (): Promise<void> => {
    const block = remaining.shift() ?? "";
    let transcript = "";
    for (const [command, method = "GET", path] of block.matchAll(/^\$ curl (?:-X (\w+) )?localhost(\S+)\n/gm))
      transcript += command + (await (await fetch(`http://127.0.0.1${path}`, { method })).text());
    expect(transcript).toBe(block);
  };
  const receipts = (...programs: readonly Program[]): readonly string[] =>
    programs.flatMap(({ output }) => output().match(/(?<=sent the receipt for )\S+/g) ?? []);
  const stop = (program: Program): Promise<void> => {
    program.child.kill("SIGINT");
    return finished(program, (output) => output.replace(/^sent the receipt .*\n/m, ""));
  };

  const first = await serve();
  await curl();
  await expect.poll(() => receipts(first)).toEqual(["o-1"]);
  await stop(first);
  const second = await serve();
  await curl();
  await stop(second);

  const [blue, green] = [await serve(), await serve()];
  await curl();
  await expect.poll(() => receipts(blue, green)).toEqual(["o-2"]);
  await stop(blue);
  await curl();
  await stop(green);

  // The checklist's last step: with all replicas stopped, NATS_URL is the only change.
  const withNats = { STORAGE: postgres.connectionString, NATS_URL: nats.url };
  const onNats: Program[] = [];
  for (const port of Object.values(ports)) {
    onNats.push(await ready(run(cwd, "server.ts", { ...withNats, PORT: String(port) }, `listening on port ${port}\n`)));
    expect(await (await fetch(`http://127.0.0.1:${port}/o-2`)).text()).toBe("paid\n");
  }
  for (const replica of onNats) await stop(replica);
  expect(receipts(first, second, blue, green, ...onNats)).toEqual(["o-1", "o-2"]);
  expect(remaining).toEqual([]);
});

test("the backup page's commands save and restore a running application, on PostgreSQL and on a folder", async () => {
  const programs = await findPostgres();
  await using postgres = await startPostgres(programs);
  const cwd = saveFiles(blocksOf("getting-started.md"));
  const DATABASE_URL = postgres.connectionString;
  const NEW_DATABASE_URL = DATABASE_URL.replace("/postgres?", "/restored?");
  const env = { PATH: `${programs}:${process.env["PATH"]}`, DATABASE_URL, NEW_DATABASE_URL };
  const cli = `"${process.execPath}" "${join(ROOT, "dist/src/cli/main.js")}"`;
  const shell = (command: string): Promise<unknown> =>
    promisify(execFile)("sh", ["-ec", command.replaceAll("npx fractal-tree", cli)], { cwd, env });
  const serve = async (STORAGE: string) => {
    const PORT = String(await freePort());
    const program = await ready(run(cwd, "server.ts", { STORAGE, PORT }, `listening on port ${PORT}\n`));
    const ask = async (method: string, id: string): Promise<string> =>
      (await fetch(`http://127.0.0.1:${PORT}/${id}`, { method })).text();
    return { program, ask };
  };
  const [backup = "", restore = ""] = blocksOf("operations/backup.md").map(({ code }) => code);

  const originals = await Promise.all([DATABASE_URL, "file:data"].map(serve));
  for (const { ask } of originals) await ask("POST", "before");
  await shell(backup);
  for (const { ask } of originals) await ask("POST", "after");
  for (const { program } of originals) await pressCtrlC(program);

  await shell('npx fractal-tree backup saved --verify; psql "$DATABASE_URL" -c "create database restored"');
  await shell(restore);
  for (const { program, ask } of await Promise.all([NEW_DATABASE_URL, "file:data-new"].map(serve))) {
    expect([await ask("GET", "before"), await ask("GET", "after")]).toEqual(["unpaid\n", "no such order\n"]);
    await pressCtrlC(program);
  }
});

test("the first tutorial's test passes in virtual time", async () => {
  const program = run(saveFiles(blocksOf("getting-started.md")), "--test --test-reporter=tap shop.test.ts", {});
  const [code] = await program.closed;
  expect({ code, output: program.output() }).toEqual({ code: 0, output: expect.stringContaining("# pass 1\n") });
});

test("the testing guide's year passes", async () => {
  const year = blocksOf("guides/testing.md").map((block) => ({ ...block, file: "year.test.ts" }));
  const program = run(saveFiles(year), "--test --test-reporter=tap year.test.ts", {});
  const [code] = await program.closed;
  expect({ code, output: program.output() }).toEqual({ code: 0, output: expect.stringContaining("# pass 1\n") });
});

test("the checklist's server answers its Deployment's probes, has metrics and a dashboard, and stops", async () => {
  await using postgres = await startPostgres(await findPostgres());
  const blocks = blocksOf("operations/production.md");
  const manifests = blocks.filter(({ language }) => language === "yaml").map(({ code }): unknown => parse(code));
  const probes = JSON.stringify(manifests).match(/(?<="path":")[^"]+/g) ?? [];
  expect(probes).toHaveLength(3);
  const [HOST, PORT, DASHBOARD_TOKEN] = ["127.0.0.1", String(await freePort()), "a-token-for-all-replicas-of-the-shop"];
  const env = { HOST, PORT, DASHBOARD_TOKEN, DATABASE_URL: postgres.connectionString };
  const server = run(saveFiles(blocks), "server.ts", env);
  for (const path of [...probes, "/metrics", "/ops"])
    await expect.poll(async () => (await fetch(`http://${HOST}:${PORT}${path}`)).status).toBe(200);
  server.child.kill("SIGTERM");
  // The page sets the logger to "info", which is pino's level 30. A healthy run logs nothing else.
  await finished(server, (output) => output.replaceAll(/^\{"level":30,.*\}\n/gm, ""));
  expect(server.output()).toContain('"event":"app.leading"');
});

test("the checklist's pool logs in with the current token", async () => {
  const { proxy, sql, endSessions } = await managedServer();
  const folder = saveFiles(blocksOf("operations/production.md"));
  const main = `import { once } from "node:events";
    import { startApp } from "fractal-tree/app";
    import { pool } from "./pool.js";
    const app = await startApp({ name: "shop", storage: pool, logger: "silent" });
    console.log("started");
    await once(process.stdin.resume(), "end");
    await app.store.put("token", "rotated");
    await app.stop();
    await pool.end();`;
  writeFileSync(join(folder, "main.ts"), main);
  writeFileSync(join(folder, "token"), "first\n");
  const env = { PGHOST: "127.0.0.1", PGPORT: String(proxy.port), PGUSER: "monday", PGDATABASE: "postgres" };
  const program = await ready(run(folder, "main.ts", env, "started\n"));
  await sql("alter role monday password 'second'");
  writeFileSync(join(folder, "token"), "second\n");
  expect(await endSessions()).not.toEqual([]);
  program.child.stdin?.end();
  await finished(program);
});
