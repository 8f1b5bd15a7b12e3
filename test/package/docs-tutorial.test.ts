/** Follows the tutorials as a reader would: saves their files, runs their commands and compares their output. */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import type { CodeBlock } from "../../docs/site/code-blocks.js";
import { managedServer } from "../postgres/managed/server.js";
import { blocksOf } from "../support/manual.js";
import { signalChild, startNatsServer } from "../support/servers/nats-server.js";
import { freePort } from "../support/ports.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

const ROOT = join(import.meta.dirname, "../..");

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

/** Expects a clean exit with the tutorial's output. `normalize` removes what may differ between runs. */
async function finished(program: Program, normalize = (output: string): unknown => output): Promise<void> {
  const [code] = await program.closed;
  expect({ code, output: normalize(program.output()) }).toEqual({ code: 0, output: normalize(program.expected) });
}

/** The tutorial's price list prints its process id on whichever replica runs it. */
const withoutPrices = (output: string): string => output.replaceAll(/^prices is process \d+\n/gm, "");

/** Waits for the output of a program that keeps running. */
async function ready(program: Program): Promise<Program> {
  await expect.poll(() => withoutPrices(program.output())).toBe(withoutPrices(program.expected));
  return program;
}

async function pressCtrlC(program: Program): Promise<void> {
  program.child.kill("SIGINT");
  await finished(program, withoutPrices);
}

const linesOf = (text: string): string[] =>
  text
    .replaceAll(/process \d+/g, "process")
    .trim()
    .split(/\s*\n\s*/);

/** Returns the lines of an excerpt from the first that the output lacks. Other lines may come between them. */
function missingLines(output: string, excerpt: string): readonly string[] {
  const missing = linesOf(excerpt);
  for (const line of linesOf(output)) if (line === missing[0]) missing.shift();
  return missing;
}

/** Runs a command of the manual in a shell. */
function shellIn(cwd: string, env: NodeJS.ProcessEnv): (command: string) => Promise<{ stdout: string }> {
  const cli = `"${process.execPath}" "${join(ROOT, "dist/src/cli/main.js")}"`;
  return (command) => promisify(execFile)("sh", ["-ec", command.replaceAll("npx fractal-tree", cli)], { cwd, env });
}

test("the programs of the market data example print what it shows", async () => {
  await using server = await startNatsServer();
  const blocks = blocksOf("nodes-tutorial.md");
  const cwd = saveFiles(blocks);
  const remaining = blocks.filter(({ language }) => language === "console");
  const shownFor = (command: string): string => {
    const [prompt, ...lines] = remaining.shift()?.code.split("\n") ?? [];
    expect(prompt).toBe(`$ ${command}`);
    return lines.join("\n");
  };
  const printed = (program: Program, excerpt: string): Promise<void> =>
    expect.poll(() => missingLines(program.output(), excerpt)).toEqual([]);
  const stop = async (program: Program, warnings: readonly string[]): Promise<void> => {
    program.child.kill("SIGINT");
    expect(await program.closed).toEqual([0, null]);
    expect(program.output().match(/(?<=^\(node:\d+\) )\S+/gm) ?? []).toEqual(warnings);
  };

  const first = run(cwd, "main.ts", {}, shownFor("npx tsx main.ts"));
  await printed(first, first.expected);
  process.kill(Number(/beta is process (\d+)/.exec(first.output())?.[1]), "SIGKILL");
  await printed(first, first.expected + shownFor("kill -9 4242"));
  await printed(first, "SYNCHRONIZED\nDEGRADED\nSYNCHRONIZED");
  const links = first.output().match(/http:\S+/g) ?? [];
  expect(await Promise.all(links.map(async (link) => (await fetch(link)).status))).toEqual([200, 200]);
  await stop(first, ["[supervision.restarting]"]);

  const overNats = (file: string): Program =>
    run(cwd, file, { NATS_URL: server.url }, shownFor(`NATS_URL=127.0.0.1:4222 npx tsx ${file}`));
  const second = overNats("main.ts");
  await printed(second, second.expected);
  await finished(overNats("plan.ts"));
  await printed(second, "alpha [ 'ETH' ]");
  await stop(second, []);
  expect(remaining).toEqual([]);
});

test("the generated test of the market data example passes, and finds the planted bug", async () => {
  const blocks = blocksOf("nodes-tutorial.md");
  const cwd = saveFiles(blocks);
  const passing = run(cwd, "--test --test-reporter=tap venue.test.ts", {});
  expect([await passing.closed, passing.output()]).toEqual([[0, null], expect.stringContaining("# pass 1\n")]);

  const venue = join(cwd, "venue.ts");
  writeFileSync(venue, readFileSync(venue, "utf8").replace('["takePlan", "subscribe"]', '"takePlan"'));
  const failing = run(cwd, "--test --test-reporter=tap venue.test.ts", {});
  expect(await failing.closed).toEqual([1, null]);
  const shown = blocks.findLast(({ language }) => language === "text")?.code ?? "";
  expect(shown).toContain("the check has failed");
  expect(missingLines(failing.output(), shown)).toEqual([]);
});

test("the tutorial's machine answers, and its process is restarted after a kill", async () => {
  const blocks = blocksOf("getting-started.md");
  const cwd = saveFiles(blocks);
  const shownFor = (command: string): string => {
    const prompt = `$ ${command}\n`;
    return blocks.find(({ code }) => code.startsWith(prompt))?.code.slice(prompt.length) ?? expect.fail(command);
  };
  await finished(run(cwd, "first.ts", {}, shownFor("npx tsx first.ts")));

  const tree = run(cwd, "tree.ts", {}, shownFor("npx tsx tree.ts"));
  await expect.poll(() => missingLines(tree.output(), tree.expected)).toEqual([]);
  process.kill(Number(/prices is process (\d+)/.exec(tree.output())?.[1]), "SIGKILL");
  await expect.poll(() => missingLines(tree.output(), tree.expected + shownFor("kill -9 4242"))).toEqual([]);
  tree.child.kill("SIGINT");
  expect(await tree.closed).toEqual([0, null]);
});

test("the tutorial's server runs on a folder, on its backup, on PostgreSQL and with NATS", async () => {
  await using nats = await startNatsServer();
  const programs = await findPostgres();
  await using postgres = await startPostgres(programs);
  const blocks = blocksOf("getting-started.md");
  const cwd = saveFiles(blocks);
  const ports: Record<string, number> = { 3000: await freePort(), 3001: await freePort() };
  const servers: Record<string, string> = { $DATABASE_URL: postgres.connectionString };
  const remaining = blocks
    .filter(({ language, code }) => language === "console" && /server\.ts|curl/.test(code))
    .map(({ code }) => code.replaceAll(/\b300[01]\b/g, (port) => String(ports[port])));

  const shell = shellIn(cwd, { PATH: `${programs}:${process.env["PATH"]}`, DATABASE_URL: postgres.connectionString });
  const commandsWith = (text: string): string =>
    blocks.find(({ language, code }) => language === "sh" && code.includes(text))?.code ?? expect.fail(text);

  const serve = (): Promise<Program> => {
    const block = remaining.shift() ?? "";
    const [, settings = "", expected] = /^\$ (.+) npx tsx server\.ts\n((?:.+\n)+)$/.exec(block) ?? expect.fail(block);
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
  const receipts = (...replicas: readonly Program[]): readonly string[] =>
    replicas.flatMap(({ output }) => output().match(/(?<=sent the receipt for )\S+/g) ?? []);
  const stop = (program: Program): Promise<void> => {
    program.child.kill("SIGINT");
    return finished(program, (output) => withoutPrices(output).replace(/^sent the receipt .*\n/m, ""));
  };

  const first = await serve();
  await curl();
  await expect.poll(() => receipts(first)).toEqual(["o-1"]);
  await shell(commandsWith("fractal-tree backup"));
  await stop(first);
  const second = await serve();
  await curl();
  await stop(second);

  const [blue, green] = [await serve(), await serve()];
  await curl();
  await expect.poll(() => receipts(blue, green)).toEqual(["o-3"]);
  await stop(blue);
  await curl();
  expect((await shell(commandsWith("fractal-tree doctor"))).stdout).toContain("unpaid");
  await stop(green);

  // The checklist's step for NATS: with all replicas stopped, NATS_URL is the only change.
  const withNats = { STORAGE: postgres.connectionString, NATS_URL: nats.url };
  const onNats: Program[] = [];
  for (const port of Object.values(ports)) {
    onNats.push(await ready(run(cwd, "server.ts", { ...withNats, PORT: String(port) }, `listening on port ${port}\n`)));
    expect(await (await fetch(`http://127.0.0.1:${port}/o-3`)).text()).toBe("paid\n");
  }
  for (const replica of onNats) await stop(replica);
  expect(receipts(first, second, blue, green, ...onNats)).toEqual(["o-1", "o-3"]);
  expect(remaining).toEqual([]);
});

test("the backup page's commands save and restore a running application, on PostgreSQL and on a folder", async () => {
  const programs = await findPostgres();
  await using postgres = await startPostgres(programs);
  const cwd = saveFiles(blocksOf("getting-started.md"));
  const DATABASE_URL = postgres.connectionString;
  const NEW_DATABASE_URL = DATABASE_URL.replace("/postgres?", "/restored?");
  const shell = shellIn(cwd, { PATH: `${programs}:${process.env["PATH"]}`, DATABASE_URL, NEW_DATABASE_URL });
  const serve = async (STORAGE: string) => {
    const PORT = String(await freePort());
    const program = await ready(run(cwd, "server.ts", { STORAGE, PORT }, `listening on port ${PORT}\n`));
    const ask = async (method: string, id: string): Promise<string> =>
      (await fetch(`http://127.0.0.1:${PORT}/${id}`, { method })).text();
    return { program, ask };
  };
  const [backup = "", restore = ""] = blocksOf("operations/backup.md").map(({ code }) => code);

  const originals = await Promise.all([DATABASE_URL, "file:data"].map(serve));
  for (const { ask } of originals) await ask("POST", "before/tea");
  await shell(backup);
  for (const { ask } of originals) await ask("POST", "after/tea");
  for (const { program } of originals) await pressCtrlC(program);

  await shell('npx fractal-tree backup saved --verify; psql "$DATABASE_URL" -c "create database restored"');
  await shell(restore);
  for (const { program, ask } of await Promise.all([NEW_DATABASE_URL, "file:data-new"].map(serve))) {
    expect([await ask("GET", "before"), await ask("GET", "after")]).toEqual(["unpaid\n", "no such order\n"]);
    await pressCtrlC(program);
  }
});

test("the tutorial's tests pass, and the generated one finds the planted bug", async () => {
  const blocks = blocksOf("getting-started.md");
  const cwd = saveFiles(blocks);
  const passing = run(cwd, "--test --test-reporter=tap shop.test.ts", {});
  expect([await passing.closed, passing.output()]).toEqual([[0, null], expect.stringContaining("# pass 2\n")]);

  const order = join(cwd, "order.ts");
  writeFileSync(order, readFileSync(order, "utf8").replace('after: { 1_000: "pricing" }', ""));
  const failing = run(cwd, "--test --test-reporter=tap shop.test.ts", {});
  expect(await failing.closed).toEqual([1, null]);
  const shown = blocks.findLast(({ language }) => language === "text")?.code ?? "";
  expect(shown).toContain("eventually never holds");
  expect(missingLines(failing.output(), shown)).toEqual([]);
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
  const manifest: unknown = parse(readFileSync(join(ROOT, "examples/kubernetes.yaml"), "utf8"));
  const probes = JSON.stringify(manifest).match(/(?<="path":")[^"]+/g) ?? [];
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
  const folder = saveFiles([]);
  copyFileSync(join(ROOT, "examples/token-pool.ts"), join(folder, "pool.ts"));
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
