/** A handler that blocks its process for longer than the lease, in real time. */
import { setTimeout } from "node:timers/promises";
import { expect, test } from "vitest";
import { createNode, memoryLog, memoryTransport } from "../../src/index.js";
import { hosting, tasks } from "../../src/services.js";

const LEASE_MS = 1_500;

function block(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

test.for([
  { state: "completed", afterwards: "returns" },
  { state: "completed", afterwards: "awaits" },
  { state: "dead", afterwards: "throws" },
])("the end of a handler that blocks and then $afterwards counts", async ({ state, afterwards }) => {
  await using shop = createNode({
    path: "shop",
    transport: memoryTransport(),
    ...hosting(memoryLog(), { leaseMs: LEASE_MS }),
  });
  await shop.start();
  let calls = 0;
  const encode = async (): Promise<void> => {
    if ((calls += 1) === 1) block(2 * LEASE_MS);
    if (afterwards === "awaits") await setTimeout(50);
    if (state === "dead") throw new Error("bad file");
  };
  await tasks(shop).work({ encode });
  const created = await Promise.all(
    [1, 2].map(() => tasks(shop).create({ type: "encode", retry: { maxAttempts: 1 } })),
  );
  await Promise.allSettled(created.map(({ result }) => result));
  const ends = await Promise.all(created.map(({ id }) => tasks(shop).explain(id)));
  expect([calls, ends]).toMatchObject([2, created.map(() => ({ state, interruptions: 0 }))]);
});

test("a timeout does not count the time for which another handler delayed the start", async () => {
  await using shop = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
  await shop.start();
  await tasks(shop).create({ type: "encode" });
  const { result } = await tasks(shop).create({ type: "mail", timeoutMs: 2_000, retry: { maxAttempts: 1 } });
  await tasks(shop).work({ encode: () => block(2_500), mail: () => setTimeout(20, "sent") }, { slots: 2 });
  expect(await result).toBe("sent");
});
