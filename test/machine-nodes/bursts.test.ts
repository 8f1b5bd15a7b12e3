/** Watchers of a machine that changes faster than they can ask. */
import { expect, it, onTestFinished } from "vitest";
import { assign, createMachine, enqueueActions } from "xstate";
import { createClient, createNode, machineAt, memoryTransport } from "../../src/index.js";

it.each([
  [1_500, 0],
  [150, 20_000],
])("shows a watcher that keeps up each of %i changes with %i bytes", async (count, bytes) => {
  const machine = createMachine({
    context: { count: 0, text: "x".repeat(bytes) },
    on: {
      burst: {
        actions: enqueueActions(({ enqueue, self }) => {
          for (let sent = 0; sent < count; sent++) enqueue.sendTo(self, { type: "add" });
        }),
      },
      add: { actions: assign({ count: ({ context }) => context.count + 1 }) },
    },
  });
  const transport = memoryTransport();
  const node = createNode({ path: "plant", transport, machine });
  await node.start();
  const client = createClient({ root: "plant", name: "panel", transport });
  onTestFinished(() => client.stop().then(() => node.stop()));
  const plant = machineAt<typeof machine>(client, "plant");
  const views = plant.watch();
  await views.next();
  const sending = plant.send({ type: "burst" });
  const seen = new Set([0]);
  for await (const { context } of views) if (seen.add(context.count).has(count)) break;
  await sending;
  expect(seen.size).toBe(count + 1);
});
