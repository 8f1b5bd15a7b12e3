/** Follows the pages of the previous release's manual that hold complete programs, and compares the output with what they show. */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, vi } from "vitest";
import type { CodeBlock } from "../../docs/site/code-blocks.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { PATIENTLY } from "../support/patience.js";
import { freePort } from "../support/ports.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";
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

/** By page, how its complete programs are run. Other pages have only parts of programs, which are just compiled. */
export const READERS: Readonly<Record<string, readonly Reader[]>> = {
  README: [restartPump, traceParentAndChild, replayCrash, passTests],
  "docs/getting-started": [askPrices, restartPrices, serveFromFolder, passTests],
  "docs/nodes-tutorial": [superviseVenues, passTests],
  "docs/guides/child-processes": [addTenant],
  "docs/guides/confine": [rejectPlugin],
  "docs/guides/crashes": [fixCrash],
  "docs/guides/embedding": [embedServices],
  "docs/guides/testing": [passTests],
  "docs/guides/workflows": [printPromisedLines],
  "docs/operations/production": [answerProbes],
  "docs/reference/handoff": [printPromisedLines],
  "docs/reference/model-based-tests": [passTests],
  "docs/reference/workflows": [printPromisedLines],
};

/** A block that only declares one of its values cannot run. */
function isTest({ language, code }: CodeBlock): boolean {
  return language === "ts" && code.includes('"node:test"') && !/^declare /m.test(code);
}

const compiled = (file: string): string => file.replace(/ts$/, "js");
const transcriptsOf = ({ blocks }: Page): string[] =>
  blocks.filter(({ language }) => language === "console").map(({ code }) => code);

/** The output that the page shows below a command. */
function shownFor(page: Page, command: string): string {
  const prompt = `$ ${command}\n`;
  const transcript = transcriptsOf(page).find((each) => each.startsWith(prompt)) ?? expect.fail(command);
  return transcript.slice(prompt.length);
}

/** A venue is killed and comes back, and a client changes the plan over NATS. */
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

async function askPrices(page: Page): Promise<void> {
  expect(await page.node(["first.js"]).ended()).toBe(shownFor(page, "npx tsx first.ts"));
}

async function restartPrices({ node }: Page): Promise<void> {
  const tree = node([QUIET, "tree.js"]);
  const pid = await tree.printed(/(?<=prices is process )\d+(?=\n)/);
  await tree.printed(/^SYNCHRONIZED\n/m);
  process.kill(Number(pid), "SIGKILL");
  await tree.printed(/^DEGRADED\n.*^prices is process .*^SYNCHRONIZED\n/ms);
  await tree.ended("SIGINT");
}

/** The tutorial's server before and after a restart. Its later steps run the same program on other storages. */
async function serveFromFolder(page: Page): Promise<void> {
  const [beforeRestart = "", afterRestart = ""] = transcriptsOf(page).filter((each) => each.startsWith("$ curl "));
  expect(afterRestart).not.toBe("");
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

/** The paths are those that the manifests for Kubernetes probe. */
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
  expect(await page.node(["first.mjs"]).ended()).toBe(shownFor(page, "npx tsx first.mts"));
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

async function replayCrash({ node }: Page): Promise<void> {
  await expect(node(["replay.mjs"]).ended()).rejects.toThrow(/TypeError: .*'cents'.*replay\.mjs:\d/s);
}

async function addTenant({ node }: Page): Promise<void> {
  expect(await node(["tenants.js"]).ended()).toBe("acme { applied: { quota: 5 } }\n");
}

async function rejectPlugin({ node }: Page): Promise<void> {
  expect(await node([QUIET, "plugins.mjs"]).ended()).toContain("FORBIDDEN");
}

/** Prints the log of the crash that the page describes only in its prose. */
const CRASHING_SHOP = `import { createNode, machineAt, memoryTransport } from "fractal-tree";
  import { till } from "./till.js";
  const options = { revealPayloads: true, logCrashReports: true, logger: "error" };
  const children = [{ id: "till", machine: till }];
  const shop = createNode({ path: "shop", transport: memoryTransport(), children, ...options });
  await shop.start();
  await shop.until("SYNCHRONIZED");
  await Promise.allSettled([machineAt(shop, "shop.till").send({ type: "pay", prices: [] })]);
  await shop.stop();`;

/** The page's test fails on the logged report, and passes after the page's fix. */
async function fixCrash(page: Page): Promise<void> {
  const log = await page.node(["--input-type=module", "--eval", CRASHING_SHOP]).ended();
  const report = log.split("\n").find((line) => line.includes('"machine.crashed"'));
  await writeFile(join(page.folder, "crash.json"), report ?? expect.fail(log));
  await expect(passTests(page)).rejects.toThrow("Reduce of empty array");
  const till = join(page.folder, "till.js");
  await writeFile(till, (await readFile(till, "utf8")).replace("sum + price)", "sum + price, 0)"));
  await passTests(page);
}

async function embedServices({ node }: Page): Promise<void> {
  await using server = await startNatsServer();
  const [shopPort, ordersPort] = [await freePort(), await freePort()];
  const start = (file: string, port: number): RunningProgram =>
    node([QUIET, file], { NATS_URL: server.url, HOST: "127.0.0.1", PORT: String(port) });
  const [shop, orders] = [start("shop.mjs", shopPort), start("orders.mjs", ordersPort)];
  const url = `http://127.0.0.1:${shopPort}`;
  await vi.waitFor(async () => expect((await fetch(`${url}/readyz`)).status).toBe(200), PATIENTLY);
  expect(await (await fetch(url)).json()).toEqual({ order: 1 });
  await orders.ended("SIGTERM");
  await shop.ended("SIGTERM");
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
  const tests = blocks.filter(isTest);
  expect(tests).not.toEqual([]);
  for (const block of tests) {
    const output = await node([QUIET, "--test-reporter=tap", compiled(fileOf(block))]).ended();
    expect(output).toMatch(/^# pass [1-9]/m);
  }
}
