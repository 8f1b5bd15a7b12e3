/** One process never runs two executors of a step at once, and only a process that has ended counts as a crash. */
import { describe, expect, it, vi } from "vitest";
import type { Node } from "../../src/index.js";
import { type Executors, serveSteps, workflows, workSteps } from "../../src/workflows.js";
import { storeState } from "../../src/workflows/state/store-state.js";
import { forever, type World } from "../tree/node/kit.js";
import { hostedTree } from "../coordination/kit.js";
import { settling } from "./kit.js";

/** An executor that ignores its signal. Its first call takes `firstMs`, and later ones end at once. */
function stubborn(world: World, firstMs: number) {
  const startsMs: number[] = [];
  const charge = async (): Promise<number> => {
    const call = startsMs.push(world.clock.now());
    if (call === 1 && firstMs === Infinity) await forever();
    if (call === 1) await new Promise<void>((resolve) => world.clock.setTimeout(resolve, firstMs));
    return call;
  };
  return { executors: { charge }, gapMs: () => Number(startsMs[1]) - Number(startsMs[0]) };
}

describe.each([
  ["the orchestrator", {}, async () => {}],
  ["a node", { node: "shop.b" }, async (node: Node, executors: Executors) => serveSteps(node, executors)],
  ["a worker", { needs: [] }, (node: Node, executors: Executors) => workSteps(node, executors, { slots: 2 })],
])(
  "the retry of a step that timed out at %s",
  (_, place, serve: (node: Node, executors: Executors) => Promise<unknown>) => {
    async function retried(firstMs: number) {
      const { world, a, b } = await hostedTree();
      const { executors, gapMs } = stubborn(world, firstMs);
      await world.settle(serve(b, executors));
      const step = { id: "charge", timeoutMs: 100, retry: { maxAttempts: 2, initialDelayMs: 10 }, ...place };
      const { steps } = await settling(world, workflows(a, { executors })).run([step]);
      expect(steps["charge"]).toMatchObject({ result: 2, failures: 1 });
      return gapMs();
    }

    it("starts when the first executor has ended", async () => {
      const gapMs = await retried(2_000);
      expect(gapMs).toBeGreaterThanOrEqual(2_000);
      expect(gapMs).toBeLessThan(5_000);
    });

    it("does not wait for ever for an executor that hangs", async () => {
      const gapMs = await retried(Infinity);
      expect(gapMs).toBeGreaterThanOrEqual(5_000);
      expect(gapMs).toBeLessThan(15_000);
    });
  },
);

it("a run that returns to a process which was cut off waits for its executor, and counts only the real crash", async () => {
  const { world, a, b } = await hostedTree({ leaseMs: 1_000 });
  const { executors, gapMs } = stubborn(world, 120_000);
  const flows = settling(world, workflows(a, { executors, onError: () => {} }));
  const id = await flows.start([{ id: "charge" }]);
  const cut = vi.spyOn(storeState(a), "survey").mockRejectedValue(new Error("no route"));
  await world.settle(storeState(a).leave((await world.settle(storeState(a).peers()))[0]?.id ?? ""));
  workflows(b, { executors: { charge: forever } });
  await world.run(10_000);
  expect((await flows.get(id)).steps["charge"]).toMatchObject({ status: "running", interruptions: 1 });
  cut.mockRestore();
  await world.run(5_000);
  expect((await flows.get(id)).steps["charge"]).toMatchObject({ status: "running", interruptions: 0 });
  world.kill(b);
  expect((await flows.result(id)).steps["charge"]).toMatchObject({ result: 2, interruptions: 1 });
  expect(gapMs()).toBeGreaterThanOrEqual(120_000);
});
