/** A handler that blocks its process for longer than the lease, in real time. */
import { expect, test } from "vitest";
import { createNode, memoryLog, memoryTransport } from "../../../src/index.js";
import { hosting, tasks } from "../../../src/services.js";

const LEASE_MS = 1_500;

test.for(["completed", "dead"])("an attempt that ends late as %s counts, and the worker goes on", async (state) => {
  await using shop = createNode({
    path: "shop",
    transport: memoryTransport(),
    ...hosting(memoryLog(), { leaseMs: LEASE_MS }),
  });
  await shop.start();
  let calls = 0;
  const encode = (): void => {
    if ((calls += 1) === 1) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2 * LEASE_MS);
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
