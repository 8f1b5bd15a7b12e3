/** The ports that test servers get. */
import { once } from "node:events";
import { createServer } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import type * as Ports from "../support/ports.js";

vi.mock("node:crypto", () => ({ randomInt: () => 0 }));

/** Each copy of the module stands for another process. All begin their search at the same block. */
function anotherProcess(): Promise<typeof Ports> {
  vi.resetModules();
  return import("../support/ports.js");
}

test("no two processes get the same port, although nothing listens on it", async () => {
  const processes = [];
  for (let count = 0; count < 12; count++) processes.push(await anotherProcess());
  const ports = await Promise.all(processes.map(({ freePorts }) => freePorts(25)));
  expect(new Set(ports.flat()).size).toBe(12 * 25);
});

test("a port on which another program listens is skipped", async () => {
  const { freePort, freePorts } = await anotherProcess();
  const taken = (await freePort()) + 1;
  const other = createServer().listen(taken, "127.0.0.1");
  onTestFinished(() => void other.close());
  // If it cannot listen, the port is taken all the same.
  await once(other, "listening").catch(() => {});
  expect(await freePorts(3)).not.toContain(taken);
});
