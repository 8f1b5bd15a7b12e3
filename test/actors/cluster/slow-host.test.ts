import { expect, it, vi } from "vitest";
import { actorKind, actors } from "../../../src/actors.js";
import { sleep } from "../../../src/base/async/sleep.js";
import { Cluster, listMachine } from "./kit.js";

it("after a slow answer, a caller waits for the next one instead of repeating its call", async () => {
  const cluster = new Cluster();
  const event = { type: "add", n: 1 } as const;
  const validate = vi.fn<() => Promise<{ value: typeof event }>>(async () => {
    await sleep(cluster.world.clock, 5_000);
    return { value: event };
  });
  const kind = actorKind("list", listMachine, { events: { "~standard": { version: 1, vendor: "test", validate } } });
  await cluster.host("a", [kind]);
  const lists = actors(cluster.root).of("list");
  await cluster.settle(lists.create("l"));
  await cluster.settle(lists.send("l", event, { timeoutMs: 60_000 }));
  validate.mockClear();
  await cluster.settle(lists.send("l", event, { timeoutMs: 60_000 }));
  expect(validate).toHaveBeenCalledOnce();
});
