/** The loops of the guide to elections and of examples/leader.ts run through a lost term and a stop. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, inject, it, onTestFinished } from "vitest";
import { codeBlocksIn } from "../../docs/site/code-blocks.js";
import { sectionOf } from "../support/manual.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

const elections = sectionOf("guides/from-parts.md", "Leader election");
const [amongNodes = ""] = codeBlocksIn(elections).map(({ code }) => code);

/** The values that the first loop declares. */
const declared = (storage: string): string => `
import { setTimeout as sleep } from "node:timers/promises";
import { startApp, stopOnSignals } from "fractal-tree/app";
const app = await startApp({ name: "shop", storage: ${JSON.stringify(storage)}, failoverMs: 3_000 });
stopOnSignals(app);
const { node } = app;
async function sendReports(signal, token) {
  console.log("leads with token " + token);
  await sleep(3_600_000, null, { signal }).finally(() => console.log("term ended"));
}
`;

function start(name: string, code: string) {
  const file = join(inject("programs"), `${name}.mjs`);
  writeFileSync(file, `${code}\nconsole.log("loop ended");`);
  const child = spawn(process.execPath, [file]);
  onTestFinished(() => void child.kill("SIGKILL"));
  const closed = once(child, "close");
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk: Buffer) => (output += String(chunk)));
  return {
    child,
    prints: (pattern: RegExp) => expect.poll(() => output).toMatch(pattern),
    async stop() {
      child.kill("SIGTERM");
      const [exitCode] = await closed;
      return { exitCode, output };
    },
  };
}

const STOPPED = { exitCode: 0, output: expect.stringContaining("loop ended") };
const LEADS_AGAIN = /leads with token.*leads with token/s;

it("the loop among nodes leads again after it has lost its database, and ends at SIGTERM", async () => {
  await using postgres = await startPostgres(await findPostgres());
  const code = declared(postgres.connectionString) + amongNodes.replaceAll(/^(declare|import type) .*$/gm, "");
  const leader = start("among-nodes", code);
  await leader.prints(/leads with token/);
  await postgres.crash();
  await leader.prints(/term ended/);
  await postgres.restart(0);
  await leader.prints(LEADS_AGAIN);
  expect(await leader.stop()).toEqual(STOPPED);
});

it("the loop among processes leads again after it was frozen and replaced, and ends at SIGTERM", async () => {
  await using server = await startNatsServer({ jetstream: true });
  const leader = readFileSync(join(inject("programs"), "examples/leader.js"), "utf8");
  const code = leader.replace('process.env["NATS_URL"]', JSON.stringify(server.url));
  const first = start("among-processes", code);
  await first.prints(/leads with token/);
  first.child.kill("SIGSTOP");
  const second = start("among-processes", code);
  await second.prints(/leads with token/);
  first.child.kill("SIGCONT");
  expect(await second.stop()).toEqual(STOPPED);
  await first.prints(LEADS_AGAIN);
  expect(await first.stop()).toEqual(STOPPED);
});
