import { expect, it } from "vitest";
import type { WaitOptions } from "../../../src/base/async/deadline.js";
import { type StateManager, type Workflows, workflows } from "../../../src/workflows.js";
import { storeState } from "../../../src/workflows/state/store-state.js";
import { forever } from "../../tree/node/kit.js";
import { hostedTree } from "../../coordination/kit.js";

const steps = [{ id: "a" }];
const CALLS: Readonly<Record<string, (flows: Workflows, wait: WaitOptions) => Promise<unknown>>> = {
  define: (flows, wait) => flows.define({ name: "w", steps }, wait),
  check: (flows, wait) => flows.check("w", wait),
  create: (flows, wait) => flows.create(steps, wait),
  start: (flows, wait) => flows.start(steps, wait),
  get: (flows, wait) => flows.get("r", wait),
  explain: (flows, wait) => flows.explain("r", wait),
  history: (flows, wait) => flows.history("r", wait),
  list: (flows, wait) => flows.list({}, wait),
  pause: (flows, wait) => flows.pause("r", wait),
  resume: (flows, wait) => flows.resume("r", wait),
  cancel: (flows, wait) => flows.cancel("r", wait),
  signal: (flows, wait) => flows.signal("r", "go", null, wait),
  updateStep: (flows, wait) => flows.updateStep("r", "a", { status: "skipped", ...wait }),
  retryUndo: (flows, wait) => flows.retryUndo("r", wait),
  rerun: (flows, wait) => flows.rerun("r", wait),
  rollback: (flows, wait) => flows.rollback("r", 1, wait),
  delete: (flows, wait) => flows.delete("r", wait),
  prune: (flows, wait) => flows.prune({ endedMax: 0 }, wait),
};

it.each(Object.entries(CALLS))(
  "%s ends at its timeout or its signal while the state does not answer",
  async (_, call) => {
    const { world, a } = await hostedTree();
    const state = new Proxy<StateManager>(storeState(a), {
      get: (target, name) =>
        typeof Reflect.get(target, name) === "function" ? forever : (Reflect.get(target, name) as unknown),
    });
    const flows = workflows(a, { state });
    await expect(world.settle(call(flows, { timeoutMs: 50 }))).rejects.toMatchObject({ name: "WaitTimeoutError" });
    const controller = new AbortController();
    world.clock.setTimeout(() => controller.abort(new Error("given up")), 50);
    await expect(world.settle(call(flows, { signal: controller.signal }))).rejects.toThrow("given up");
  },
);
