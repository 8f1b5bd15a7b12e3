/** Documents that take long to make, on the process's own clock. */
import { setImmediate as nextIteration } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { createNode, memoryTransport, type Node } from "../../../../src/index.js";

const IDS = ["a", "b", "c", "d", "e", "f", "g", "h"];

async function tree() {
  const shared = { transport: memoryTransport(), logger: "silent" } as const;
  const hq = createNode({ path: "hq", ...shared, children: IDS.map((id) => ({ id })) });
  const sites = IDS.map((id) => {
    const site: Node = createNode({ path: `hq.${id}`, ...shared, commands: { read: () => site.synced?.document } });
    return site;
  });
  onTestFinished(async () => void (await Promise.all([hq, ...sites].map((node) => node.stop()))));
  await Promise.all([hq, ...sites].map((node) => node.start()));
  await hq.until("SYNCHRONIZED");
  const made: string[] = [];
  /** Each document takes more than an iteration's budget. */
  const publish = (document: string): number =>
    hq.synchronize((id) => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 30);
      made.push(id);
      return document;
    });
  const untilBegun = async (): Promise<void> => {
    while (made.length === 0) await nextIteration();
    expect(made.length).toBeLessThan(IDS.length);
  };
  return { hq, sites, made, publish, untilBegun };
}

it("makes slow documents over several iterations, once each, also for calls with minSyncVersion", async () => {
  const { hq, made, publish, untilBegun } = await tree();
  const minSyncVersion = publish("new");
  const answers = Promise.all(IDS.map((id) => hq.command(id, "read", null, { minSyncVersion })));
  await untilBegun();
  expect(await answers).toEqual(IDS.map(() => "new"));
  expect(made).toEqual(IDS);
});

it("sends a queued document before a call to its child", async () => {
  const { hq, made, publish, untilBegun } = await tree();
  publish("new");
  await untilBegun();
  expect(await hq.command("h", "read")).toBe("new");
  expect(made.indexOf("h")).toBeLessThan(IDS.length - 1);
});

it("sends the queued documents before a call to all children", async () => {
  const { hq, publish, untilBegun } = await tree();
  publish("new");
  await untilBegun();
  const outcomes = await hq.fanOut("*", "read").outcomes;
  expect(outcomes).toMatchObject(IDS.map(() => ({ value: "new" })));
});

it("gives queued children only the latest version", async () => {
  const { hq, sites, publish, untilBegun } = await tree();
  const received: unknown[] = [];
  sites.at(-1)?.on("sync.received", ({ document }) => void received.push(document));
  publish("old");
  await untilBegun();
  const minSyncVersion = publish("new");
  await hq.fanOut("*", "read", null, { minSyncVersion }).outcomes;
  expect(received).toEqual(["new"]);
});

it.each(["stop", "shutdownTree"] as const)("sends the queued documents before %s ends the sessions", async (end) => {
  const { hq, sites, publish, untilBegun } = await tree();
  const received = sites.map((site) => new Promise((resolve) => site.on("sync.received", resolve)));
  publish("last");
  await untilBegun();
  await hq[end]();
  expect(await Promise.all(received)).toMatchObject(IDS.map(() => ({ document: "last" })));
});
