/** The root's process is killed, and the next one stands still: what leaves hold stays theirs, whoever is the root. */
import { type ChildProcess, fork } from "node:child_process";
import { join } from "node:path";
import { expect, inject, test } from "vitest";
import { createNode } from "../../../src/index.js";
import { connectNats } from "../../../src/nats.js";
import { locks } from "../../../src/services.js";
import { startNatsServer } from "../../support/servers/nats-server.js";

const PROGRAM = join(inject("programs"), "test/nats/processes/candidate.js");

interface Reign {
  readonly process: ChildProcess;
  readonly term: number;
}

test("a lock outlives its host's process, and a host that stood still", async () => {
  await using server = await startNatsServer({ jetstream: true });
  const reigns: Reign[] = [];
  const candidates = ["a", "b", "c"].map((id) => {
    const process = fork(PROGRAM, [server.url, id]);
    process.on("message", (term) => reigns.push({ process, term: Number(term) }));
    return process;
  });
  const transport = await connectNats({ servers: server.url, tree: "t" });
  const leaf = createNode({ path: "shop.leaf", transport });
  await leaf.start();
  const held = await locks(leaf).acquire("x");
  for (const signal of ["SIGKILL", "SIGSTOP"] as const) {
    const before = reigns.length;
    reigns.at(-1)?.process.kill(signal);
    await expect.poll(() => reigns.length).toBe(before + 1);
    expect((await locks(leaf).describe("x")).holders).toMatchObject([{ token: held.token }]);
    expect(held.isHeld).toBe(true);
  }
  // The one that stood still finds that it was replaced: it changes nothing any more.
  reigns.at(-2)?.process.kill("SIGCONT");
  await held.release();
  const next = await locks(leaf).acquire("x");
  expect(next.token).toBeGreaterThan(held.token);
  await next.release();
  const terms = reigns.map(({ term }) => term);
  expect(terms).toEqual([...new Set(terms)].toSorted((one, other) => one - other));
  await leaf.stop();
  for (const candidate of candidates) candidate.kill("SIGKILL");
  await transport.close();
});
