/** `npm run example:feeds`, without a server and over NATS. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, inject, it, onTestFinished } from "vitest";
import { startNatsServer } from "../support/servers/nats-server.js";

it.each(["memory", "NATS"])(
  "in %s, a venue fails and recovers, and the nodes follow the symbols",
  async (transport) => {
    await using server = transport === "NATS" ? await startNatsServer() : null;
    const args = server === null ? [] : ["--servers", server.url];
    const program = join(inject("programs"), "examples/feeds/main.js");
    const { stdout } = await promisify(execFile)(process.execPath, [program, ...args]);
    const [added, down, back, killed, removed] = stdout.trim().split("\n\n");
    expect(added).toMatch(/md\.beta\.AAPL +SYNCHRONIZED +live[^]*"price":10\d/);
    expect(down).toMatch(/md\.beta +SYNCHRONIZED +\S+ +no stream from/);
    expect(down).toMatch(/"ready":true.*"trouble":"md\.beta: no stream from ws:/);
    expect(back).toMatch(/told the root of: [1-9]/);
    expect(back).not.toContain("no stream");
    expect(killed).toMatch(/md\.beta\.AAPL +SYNCHRONIZED +live/);
    expect(removed).toContain("md.alpha.BTC");
    expect(removed).not.toContain("md.alpha.ETH");
  },
);

it("with --stay, ends at a signal", async () => {
  const running = promisify(execFile)(process.execPath, [join(inject("programs"), "examples/feeds/main.js"), "--stay"]);
  const { child } = running;
  onTestFinished(() => void child.kill("SIGKILL"));
  child.stdout?.on("data", (text: string) => text.includes("Dashboard: ") && child.kill("SIGINT"));
  expect((await running).stdout).toContain("Dashboard: http://127.0.0.1:");
});

it.each(["venue", "tree"])("the generated test of the %s passes", async (name) => {
  const file = join(import.meta.dirname, `../../examples/feeds/${name}.test.ts`);
  const { stdout } = await promisify(execFile)(process.execPath, ["--import", "tsx", "--test-reporter=tap", file]);
  expect(stdout).toMatch(/^# pass 1\n# fail 0$/m);
});
