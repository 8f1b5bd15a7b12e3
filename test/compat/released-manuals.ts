/** Follows the pages of released manuals that hold complete programs, and compares the output with what they show. */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, vi } from "vitest";
import type { CodeBlock } from "../../docs/site/code-blocks.js";
import { unexpectedStderr } from "../support/failure-warnings.js";
import { startNatsServer } from "../support/nats-server.js";
import { PATIENTLY } from "../support/patience.js";
import { freePort } from "../support/ports.js";
import { findPostgres, startPostgres } from "../support/postgres.js";
import { fileOf } from "./released-programs.js";
import type { RunningProgram } from "./running-program.js";

export interface Page {
  readonly blocks: readonly CodeBlock[];
  /** The folder of the page's compiled blocks. */
  readonly folder: string;
  /** Starts Node.js in `folder`. */
  readonly node: (args: readonly string[], variables?: NodeJS.ProcessEnv) => RunningProgram;
}

/** For programs that fail a step or move the clock on purpose, which is logged as a warning. */
const QUIET = "--no-warnings";

type Reader = (page: Page) => Promise<void>;

/** Returns how a page's programs are run. Other pages have only parts of programs, which are just compiled. */
export function readersOf(name: string, blocks: readonly CodeBlock[]): readonly Reader[] {
  const has = (file: string): boolean => blocks.some((block) => block.file === file);
  const readers: Reader[] = [];
  if (has("one-process.ts")) readers.push(followNodesTutorial);
  if (name === "docs/nodes-tutorial" && has("venue.ts")) readers.push(superviseVenues);
  if (name === "docs/guides/from-parts" && has("worker.ts")) readers.push(queueBackgroundJob);
  if (name === "docs/getting-started" && has("server.ts")) readers.push(serveFromFolder);
  if (name === "docs/operations/production" && has("server.ts")) readers.push(answerProbes);
  if (name === "README" && has("first.mts")) readers.push(restartPump);
  if (name === "README" && has("main.mts")) readers.push(runReadme);
  if (name === "README" && has("parent.mts")) readers.push(traceParentAndChild);
  if (name === "README" && has("order.mts")) readers.push(payOrder);
  if (/^docs\/(?:guides|reference)\/(?:workflows|handoff)$/.test(name)) readers.push(printPromisedLines);
  if (blocks.some(isTest)) readers.push(passTests);
  return readers;
}

/** A block that only declares one of its values cannot run. */
function isTest({ language, code }: CodeBlock): boolean {
  return language === "ts" && code.includes('"node:test"') && !/^declare /m.test(code);
}

const compiled = (file: string): string => file.replace(/ts$/, "js");
const transcriptsOf = ({ blocks }: Page): string[] =>
  blocks.filter(({ language }) => language === "console").map(({ code }) => code);

/** Either replica may get the first call. */
const inAnyOrder = (output: string): readonly string[] => output.split(/ at |\n/).toSorted();

async function followNodesTutorial(page: Page): Promise<void> {
  await using server = await startNatsServer({ jetstream: true });
  const remaining = transcriptsOf(page);
  const launch = (file: string, ...args: readonly string[]): { program: RunningProgram; shown: string } => {
    const [prompt, ...lines] = remaining.shift()?.split("\n") ?? [];
    expect(prompt).toBe(["$ npx tsx", file, ...args].join(" "));
    return { program: page.node([compiled(file), ...args], { NATS_URL: server.url }), shown: lines.join("\n") };
  };
  const finish = async (file: string, normalize = (output: string): unknown => output): Promise<void> => {
    const { program, shown } = launch(file);
    const withoutWarnings = unexpectedStderr(file.replace(/\.ts$/, ""), shown);
    expect(normalize(await program.ended())).toEqual(normalize(withoutWarnings));
  };
  const serve = async (file: string, ...args: readonly string[]): Promise<RunningProgram> => {
    const { program, shown } = launch(file, ...args);
    await program.printed(shown);
    return program;
  };

  await finish("one-process.ts");
  await finish("supervisor.ts");
  const firstRoot = await serve("root.ts");
  const blue = await serve("replica.ts", "blue");
  const green = await serve("replica.ts", "green");
  await finish("order.ts", inAnyOrder);
  await blue.ended("SIGINT");
  await finish("order.ts");
  await finish("enqueue.ts");
  await firstRoot.ended("SIGINT");
  const secondRoot = await serve("root.ts");
  const worker = await serve("worker.ts");
  for (const program of [worker, green, secondRoot]) await program.ended("SIGINT");
  expect(remaining).toEqual([]);
}

/** The tutorial on nodes since 0.9.0: a venue is killed and comes back, and a client changes the plan over NATS. */
async function superviseVenues(page: Page): Promise<void> {
  const inMemory = page.node([QUIET, "main.js"]);
  const pid = await inMemory.printed(/(?<=beta is process )\d+(?=\n)/);
  await inMemory.printed(/^CONNECTING\n.*^SYNCHRONIZED\n.*^beta \[ 'BTC' ]/ms);
  process.kill(Number(pid), "SIGKILL");
  await inMemory.printed(/^DEGRADED\n.*^beta is process .*^SYNCHRONIZED\n.*^beta \[ 'BTC' ]/ms);
  for (const link of [/(?<=Dashboard: )\S+/, /(?<=Inspector: )\S+/]) {
    expect((await fetch(await inMemory.printed(link))).status).toBe(200);
  }
  await inMemory.ended("SIGINT");

  await using server = await startNatsServer();
  const overNats = page.node(["main.js"], { NATS_URL: server.url });
  await overNats.printed("beta [ 'BTC' ]");
  expect(await page.node(["plan.js"], { NATS_URL: server.url }).ended()).toBe("97\n");
  await overNats.printed("alpha [ 'ETH' ]");
  await overNats.ended("SIGINT");
}

/** The page gives the client's call only in its prose. */
async function queueBackgroundJob({ node }: Page): Promise<void> {
  await using server = await startNatsServer({ jetstream: true });
  const variables = { NATS_URL: server.url };
  const client = `import { createClient } from "fractal-tree";
    import { tasks } from "fractal-tree/services";
    import { transport } from "./connect.js";
    const client = createClient({ root: "shop", name: "script", transport });
    await tasks(client).create({ type: "sendReceipt", input: { order: 1001 } });
    await client.stop();
    await transport.close();`;
  const root = node(["root.js"], variables);
  const worker = node([QUIET, "worker.js"], variables);
  await node([QUIET, "--input-type=module", "--eval", client], variables).ended();
  await worker.printed("sent the receipt for order 1001");
  for (const program of [worker, root]) await program.ended("SIGINT");
}

/** The first step of the tutorial. The later ones run the same program on other storages. */
async function serveFromFolder(page: Page): Promise<void> {
  const [, beforeRestart = "", , afterRestart = ""] = transcriptsOf(page);
  const PORT = String(await freePort());
  for (const shown of [beforeRestart, afterRestart]) {
    const server = page.node(["server.js"], { PORT, STORAGE: "file:./data" });
    await server.printed(`listening on port ${PORT}`);
    let transcript = "";
    for (const [command, method = "GET", path] of shown.matchAll(/^\$ curl (?:-X (\w+) )?localhost:3000(\S+)\n/gm)) {
      const response = await fetch(`http://127.0.0.1:${PORT}${path}`, { method });
      transcript += command + (await response.text());
    }
    expect(transcript).toBe(shown);
    if (shown === beforeRestart) await server.printed("sent the receipt for o-1");
    await server.ended("SIGINT");
  }
}

/** The paths are those that the manifests for Kubernetes of all releases probe. */
async function answerProbes({ node }: Page): Promise<void> {
  await using postgres = await startPostgres(await findPostgres());
  const [HOST, PORT, DASHBOARD_TOKEN] = ["127.0.0.1", String(await freePort()), "a-token-for-all-replicas-of-the-shop"];
  const server = node(["server.js"], { HOST, PORT, DASHBOARD_TOKEN, DATABASE_URL: postgres.connectionString });
  for (const path of ["/livez", "/readyz", "/metrics"]) {
    await vi.waitFor(async () => expect((await fetch(`http://${HOST}:${PORT}${path}`)).status).toBe(200), PATIENTLY);
  }
  await server.ended("SIGTERM");
}

async function restartPump(page: Page): Promise<void> {
  const command = "$ npx tsx first.mts\n";
  const shown = transcriptsOf(page).find((transcript) => transcript.startsWith(command));
  expect(command + (await page.node(["first.mjs"]).ended())).toBe(shown);
}

async function runReadme({ blocks, node }: Page): Promise<void> {
  expect(await node(["main.mjs"]).ended()).toBe("trial\n");
  expect(await node(["main.mjs"]).ended()).toBe("active\n");
  if (blocks.some(({ file }) => file === "year.mts")) await node(["year.mjs"]).ended();
  if (blocks.some(({ file }) => file === "tree.mts")) {
    const tree = node([QUIET, "tree.mjs"]);
    expect(await tree.ended()).toBe("DEGRADED\nSYNCHRONIZED\nDISCONNECTED\n");
  }
}

async function traceParentAndChild({ blocks, folder, node }: Page): Promise<void> {
  await using server = await startNatsServer();
  // The programs name the default port, where a developer's own server may listen.
  for (const file of [join(folder, "parent.mjs"), join(folder, "child.mjs")]) {
    const code = await readFile(file, "utf8");
    await writeFile(file, code.replace(":4222", `:${server.port}`));
  }
  const trace = blocks.flatMap(({ code }) => code.match(/^\S+ → \S+: COORD_.*/gm) ?? []);
  expect(trace).not.toEqual([]);
  const parent = node(["parent.mjs"]);
  for (const line of trace) await parent.printed(`"${line}"`);
  await parent.ended("SIGINT");
}

async function payOrder({ node }: Page): Promise<void> {
  expect(await node(["order.mjs"]).ended()).toBe("unpaid\n");
  expect(await node(["order.mjs"]).ended()).toBe("paid\n");
}

/** The blocks run in one process, and their `// →` comments say what they print. */
async function printPromisedLines({ blocks, node }: Page): Promise<void> {
  const programs = blocks.filter(({ language }) => language === "ts");
  const imports = programs.map((block) => `await import("./${compiled(fileOf(block))}");`);
  const main = `${imports.join("")} process.stdout.write("", () => process.exit());`;
  const promised = programs.flatMap(({ code }) => code.match(/(?<=\/\/ → ).*\n/g) ?? []);
  const needsDatabase = programs.some(({ code }) => code.includes("DATABASE_URL"));
  await using postgres = needsDatabase ? await startPostgres(await findPostgres()) : null;
  const variables = postgres === null ? {} : { DATABASE_URL: postgres.connectionString };
  expect(await node([QUIET, "--input-type=module", "--eval", main], variables).ended()).toBe(promised.join(""));
}

async function passTests({ blocks, node }: Page): Promise<void> {
  for (const block of blocks.filter(isTest)) {
    const output = await node([QUIET, "--test-reporter=tap", compiled(fileOf(block))]).ended();
    expect(output).toMatch(/^# pass [1-9]/m);
  }
}
