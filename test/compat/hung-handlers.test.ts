/** Handlers that ignore their signal, while the root or the worker runs the previous release. */
import { expect, it } from "vitest";
import { createNode, memoryLog } from "../../src/index.js";
import { hosting, tasks } from "../../src/services.js";
import { loadPackedRelease } from "../simulation/packed-release.js";
import { World } from "../tree/node/kit.js";
import { PREVIOUS } from "./releases.js";

const current = { createNode, memoryLog, hosting, tasks };

async function setUp(older: "root" | "worker") {
  const old = await loadPackedRelease<typeof current>(PREVIOUS);
  const [ofRoot, ofWorker] = older === "root" ? [old, current] : [current, old];
  const world = new World();
  const { clock } = world;
  const here = () => ({ clock, transport: world.process().transport });
  const root = ofRoot.createNode({ path: "shop", ...here(), ...ofRoot.hosting(ofRoot.memoryLog({ clock })) });
  const worker = ofWorker.createNode({ path: "shop.a", ...here() });
  await world.settle(root.start());
  await world.settle(worker.start());
  await world.settle(worker.until("SYNCHRONIZED"));
  const startsMs: number[] = [];
  const hang = () => new Promise(() => void startsMs.push(world.nowMs));
  await world.settle(ofWorker.tasks(worker).work({ hang }, { slots: 2 }));
  return { world, worker, queue: ofRoot.tasks(root), startsMs };
}

it.each(["root", "worker"] as const)("retries after the grace period with an older %s", async (older) => {
  const { world, queue, startsMs } = await setUp(older);
  await world.settle(queue.create({ type: "hang", timeoutMs: 1_000 }));
  await world.until(() => startsMs.length === 2, "the retry");
  const [first = 0, second = 0] = startsMs;
  expect(second - first).toBeGreaterThanOrEqual(6_000);
});

it("frees the key of an abandoned handler under an older root", async () => {
  const { world, queue, startsMs } = await setUp("root");
  const terms = { type: "hang", timeoutMs: 1_000, retry: { maxAttempts: 1 }, limit: { key: "k", max: 1 } };
  await world.settle(Promise.all([queue.create(terms), queue.create(terms)]));
  await world.run(7_000);
  expect(startsMs).toHaveLength(2);
});

it.each(["root", "worker"] as const)("counts no crash for a stop with an older %s", async (older) => {
  const { world, worker, queue, startsMs } = await setUp(older);
  const { id } = await world.settle(queue.create({ type: "hang" }));
  await world.until(() => startsMs.length === 1, "the start");
  await world.settle(worker.stop());
  await world.run(500);
  expect(await world.settle(queue.explain(id))).toMatchObject({ state: "waiting", interruptions: 0 });
});
