/** Runs the programs of the tree's guides and of the page on model-based tests, as they are printed. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, inject, onTestFinished, test } from "vitest";
import { codeBlocksIn } from "../../docs/site/code-blocks.js";
import { blocksOf } from "../support/manual.js";
import { signalChild, startNatsServer } from "../support/servers/nats-server.js";
import { freePort } from "../support/ports.js";
import { folderWith } from "../workstreams/kit.js";

const ROOT = join(import.meta.dirname, "../..");
const PATIENTLY = { timeout: 60_000 };

/** Writes the page's named blocks into a folder inside the package, where they can import it by its name. */
function filesOf(page: string): string {
  mkdirSync(join(ROOT, ".vitest-cache"), { recursive: true });
  const folder = mkdtempSync(join(ROOT, ".vitest-cache/guide-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const { file, code } of codeBlocksIn(readFileSync(join(ROOT, "docs", page), "utf8"))) {
    if (file) writeFileSync(join(folder, file), code);
  }
  return folder;
}

test("a child without a machine is added, gets its document and reports it", async () => {
  const args = ["--import", "tsx", "tenants.ts"];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: filesOf("guides/child-processes.md") });
  expect(stdout).toBe("acme { applied: { quota: 5 } }\n");
});

test("a confined plug-in gets the rejection that the guide prints", async () => {
  const args = ["--import", "tsx", "plugins.mts"];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: filesOf("guides/confine.md") });
  expect(stdout).toContain("FORBIDDEN");
  expect(stdout).toBe(blocksOf("guides/confine.md").find(({ language }) => language === "text")?.code);
});

test("a confined child forges no events of the node, with or without the guide's schema", async () => {
  const cwd = filesOf("guides/confine.md");
  copyFileSync(join(import.meta.dirname, "forging-child.mjs"), join(cwd, "main.mjs"));
  const { stdout } = await promisify(execFile)(process.execPath, ["--import", "tsx", "main.mjs"], { cwd });
  expect(JSON.parse(stdout)).toEqual({
    withoutSchema: ["node.child acme", "usage 3"],
    withSchema: ["node.child acme", "usage 3"],
  });
});

test("a site sells before NATS is up, head office books that sale, and the site pays a refund", async () => {
  const port = await freePort();
  const cwd = await folderWith({});
  const env = { ...process.env, NATS_URL: `127.0.0.1:${port}` };
  let output = "";
  const start = (file: string): void => {
    const program = join(inject("programs"), "examples/linked-site", file);
    const child = spawn(process.execPath, [program], { cwd, env, stdio: ["pipe", "pipe", "inherit"] });
    onTestFinished(() => signalChild(child, "SIGKILL", true));
    child.stdout.on("data", (text: Buffer) => (output += text.toString()));
  };
  const lines = (): string[] => output.trim().split("\n").toSorted();
  start("site.js");
  await expect.poll(lines, PATIENTLY).toEqual(["sold"]);
  const server = await startNatsServer({ port });
  onTestFinished(() => server.stop());
  start("office.js");
  await expect.poll(lines, PATIENTLY).toEqual(["hq.s17 sold for 250 cents", "paid 100 cents", "sold"]);
});

test(
  "the embedded services call each other, report their health and stop gracefully",
  { timeout: 180_000 },
  async () => {
    await using server = await startNatsServer();
    const cwd = filesOf("guides/embedding.md");
    const start = async (file: string) => {
      const port = await freePort();
      const env = { ...process.env, NATS_URL: server.url, PORT: String(port), HOST: "127.0.0.1" };
      const child = spawn(process.execPath, ["--import", "tsx", file], {
        cwd,
        env,
        stdio: ["pipe", "inherit", "inherit"],
      });
      onTestFinished(() => void child.kill("SIGKILL"));
      const exited = once(child, "exit");
      const get = async (path: string): Promise<string> => {
        const response = await fetch(`http://127.0.0.1:${port}${path}`);
        return `${response.status} ${await response.text()}`;
      };
      const stop = () => {
        child.kill("SIGTERM");
        return exited;
      };
      return { get, stop };
    };

    const shop = await start("shop.mts");
    await expect.poll(() => shop.get("/livez"), PATIENTLY).toMatch(/^200/);
    expect(await shop.get("/readyz")).toBe('503 {"live":true,"ready":false}\n');
    const orders = await start("orders.mts");
    await expect.poll(() => shop.get("/readyz"), PATIENTLY).toBe('200 {"live":true,"ready":true}\n');
    expect(await shop.get("/")).toBe('200 {"order":1}');
    await expect.poll(() => orders.get("/"), PATIENTLY).toBe("200 1 orders\n");

    expect(await orders.stop()).toEqual([0, null]);
    expect(await shop.get("/")).toBe("503 orders is not available\n");
    expect(await shop.get("/readyz")).toMatch(/^200/);
    expect(await shop.stop()).toEqual([0, null]);
  },
);

test.for(["shop.test.mts", "desk.test.mts", "gate.test.mts", "pump.test.mts"])(
  "the generated tests of %s pass",
  { timeout: 120_000 },
  async (file) => {
    const args = ["--import", "tsx", "--test-reporter=tap", file];
    const { stdout } = await promisify(execFile)(process.execPath, args, {
      cwd: filesOf("reference/model-based-tests.md"),
    });
    expect(stdout).toMatch(/^# pass [1-9]\d*\n# fail 0$/m);
  },
);

test("the paths of the coordination machine pass under Vitest", { timeout: 120_000 }, async () => {
  const cwd = filesOf("reference/model-based-tests.md");
  // Vitest would otherwise find this project's configuration.
  writeFileSync(join(cwd, "vitest.config.mjs"), "export default {};");
  const args = [join(ROOT, "node_modules/vitest/vitest.mjs"), "run", "coordination.test.mts", "--reporter=json"];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd });
  expect(JSON.parse(stdout)).toMatchObject({ numPassedTests: 6, numFailedTests: 0 });
});
