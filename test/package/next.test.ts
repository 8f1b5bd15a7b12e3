/** The files of examples/nextjs, in a project that has installed the tarball, driven by Chromium. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { cp, mkdir, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { startChromium } from "../support/chromium.js";
import { ENV, pack, runAsUser, temporaryFolder, type TemporaryFolder } from "./user-shell.js";

const EXAMPLE = join(import.meta.dirname, "../../examples/nextjs");
const PACKAGES = ["next@16.5.3", "react@19", "react-dom@19", "xstate@5", "@xstate/react@6"];
const TYPES = ["typescript@5", "@types/react@19", "@types/node@20"];
const LIMIT_MS = 900_000;
const SLOWLY = { timeout: 300_000 };

const OTHER_FILES = {
  "app/missing/route.ts": `import { ActorError } from "fractal-tree/actors";
  import { counter, getApp } from "../../lib/app";
  export async function POST() {
    const app = await getApp();
    const error = await app.actors.of(counter).send("missing", { type: "add" }).catch((thrown: unknown) => thrown);
    return new Response(null, { status: error instanceof ActorError ? 404 : 500 });
  }`,
};

/** A handler that is still running when its server has been told to stop. */
const SLOW_HANDLER = `async ({ signal }) => {
  console.log("task started");
  await new Promise((resolve) => process.once("SIGTERM", resolve));
  await new Promise((resolve) => setTimeout(resolve, 3_000));
  console.log("task finished, aborted: " + signal.aborted);
}`;

let project: TemporaryFolder;
let browser: Browser;

async function write(file: string, text: string): Promise<void> {
  await mkdir(dirname(join(project.folder, file)), { recursive: true });
  await writeFile(join(project.folder, file), text);
}

function editApp(...changes: readonly (readonly [from: string | RegExp, to: string])[]): Promise<void> {
  const original = readFileSync(join(EXAMPLE, "lib/app.ts"), "utf8");
  return write(
    "lib/app.ts",
    changes.reduce((text, [from, to]) => text.replace(from, to), original),
  );
}

function runNext(...args: readonly string[]) {
  const env = { ...ENV, NEXT_TELEMETRY_DISABLED: "1", NO_COLOR: "1", DATABASE_URL: `file:./.data-${args[0]}` };
  const program = join(project.folder, "node_modules/next/dist/bin/next");
  const child = spawn(process.execPath, [program, ...args], { cwd: project.folder, env });
  const closed = once(child, "close");
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (bytes: Buffer) => (output += bytes.toString()));
  onTestFinished(async () => {
    child.kill("SIGTERM");
    await closed;
  });
  const prints = (text: string | RegExp) => expect.poll(() => output, SLOWLY).toMatch(text);
  return { child, closed, prints, output: () => output };
}

async function buildOnce(): Promise<void> {
  if (existsSync(join(project.folder, ".next/BUILD_ID"))) return;
  await editApp([/async \(\{ input \}\).*`\)/, SLOW_HANDLER]);
  const build = runNext("build");
  expect(await build.closed, build.output()).toEqual([0, null]);
}

async function serve(command: "dev" | "start") {
  const server = runNext(command, "--hostname", "127.0.0.1", "--port", "0");
  await server.prints("Ready");
  return { server, url: /http:\/\/127\.0\.0\.1:\d+/.exec(server.output())?.[0] ?? "" };
}

async function openSite(command: "dev" | "start") {
  const { server, url } = await serve(command);
  const page = await browser.newPage();
  onTestFinished(() => page.close());
  page.setDefaultTimeout(SLOWLY.timeout);
  const problems: string[] = [];
  page.on("pageerror", ({ message }) => problems.push(message));
  page.on("console", (message) => void (/hydrat/i.test(message.text()) && problems.push(message.text())));
  await page.goto(url);
  const shows = (count: number) => expect.poll(() => page.textContent("output"), SLOWLY).toBe(String(count));
  return { server, url, page, problems, shows };
}

beforeAll(async () => {
  project = await temporaryFolder();
  const { folder } = project;
  const { filename } = await pack(folder);
  await runAsUser(folder, "npm", "init", "-y");
  await runAsUser(folder, "npm", "pkg", "delete", "type");
  await runAsUser(folder, "npm", "install", "--no-audit", "--no-fund", `./${filename}`, ...PACKAGES, ...TYPES);
  await cp(EXAMPLE, folder, { recursive: true });
  for (const [file, text] of Object.entries(OTHER_FILES)) await write(file, text);
  browser = await startChromium();
}, LIMIT_MS);

afterAll(async () => {
  await browser?.close();
  await project?.[Symbol.asyncDispose]();
});

it(
  "runs an edited machine and an edited handler in development, with the same data",
  { timeout: LIMIT_MS },
  async () => {
    await editApp();
    const { server, url, page, problems, shows } = await openSite("dev");
    await shows(0);
    await page.click("text=Add");
    await shows(1);
    await page.click("text=Send a receipt");
    await server.prints("mail to customer@example.org");
    expect((await fetch(`${url}/missing`, { method: "POST" })).status).toBe(404);

    await editApp(["context.count + 1", "context.count + 100"], ["mail to", "letter to"]);
    // Next notices an edit after a moment.
    const clickThenRead = (): Promise<number> =>
      page
        .click("text=Add")
        .then(() => page.textContent("output"))
        .then(Number);
    await expect.poll(clickThenRead, { ...SLOWLY, interval: 3_000 }).toBeGreaterThan(100);
    await page.click("text=Send a receipt");
    await server.prints("letter to customer@example.org");
    expect(problems).toEqual([]);
  },
);

it(
  "lets a running task finish at SIGTERM in a production build, while a page is connected",
  { timeout: LIMIT_MS },
  async () => {
    await buildOnce();
    const { server, url, page, problems, shows } = await openSite("start");
    await shows(0);
    await page.click("text=Add");
    await shows(1);
    expect(await (await fetch(url)).text()).toContain("<output>loading</output>");
    await page.reload();
    await shows(1);
    expect((await fetch(`${url}/missing`, { method: "POST" })).status).toBe(404);

    await page.click("text=Send a receipt");
    await server.prints("task started");
    server.child.kill("SIGTERM");
    expect(await server.closed).toEqual([143, null]);
    expect(server.output()).toContain("task finished, aborted: false");
    expect(problems).toEqual([]);
  },
);

it("serves pages after a failed start, and starts the replica without a request", { timeout: LIMIT_MS }, async () => {
  await buildOnce();
  const storage = join(project.folder, ".data-start");
  await rm(storage, { recursive: true, force: true });
  await writeFile(storage, "a file where the folder belongs");
  const { server, url } = await serve("start");
  await server.prints(".data-start");
  expect((await fetch(url)).status).toBe(200);

  await rm(storage);
  await expect.poll(() => existsSync(storage), SLOWLY).toBe(true);
  expect((await fetch(`${url}/missing`, { method: "POST" })).status).toBe(404);
});
