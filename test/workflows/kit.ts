/** An orchestrator at `shop.a` of a hosted tree in virtual time. Each call of `flows` lets time pass until it is answered. */
import type { HostingOptions } from "../../src/services.js";
import { type Executors, workflows, type Workflows, type WorkflowsOptions } from "../../src/workflows.js";
import { forever, type World } from "../tree/node/kit.js";
import { hostedTree } from "../coordination/kit.js";
import { fail, statuses } from "./conformance/stage.js";

export function settling(world: World, flows: Workflows): Workflows {
  return new Proxy(flows, {
    get:
      (target, name) =>
      (...args: unknown[]) => {
        const result: unknown = (Reflect.get(target, name) as (...args: unknown[]) => unknown).apply(target, args);
        return result instanceof Promise ? world.settle(result) : result;
      },
  });
}

export async function orchestrated(options: WorkflowsOptions = {}, hosting: HostingOptions = {}) {
  const tree = await hostedTree(hosting);
  const { world } = tree;
  /** Steps of the type `work`, as they began, and those whose signal aborted. */
  const [begun, aborted]: [string[], string[]] = [[], []];
  const executors: Executors = {
    echo: ({ input }) => input,
    bad: () => fail("broken"),
    skip: ({ skip }) => skip("not today"),
    forever,
    work: async ({ stepId, input, signal }) => {
      begun.push(stepId);
      signal.addEventListener("abort", () => aborted.push(stepId));
      await new Promise<void>((resolve) => world.clock.setTimeout(resolve, 100));
      return input;
    },
  };
  const flows = settling(world, workflows(tree.a, { executors, random: world.random, ...options }));
  const stepsOf = async (id: string) => statuses(await flows.get(id));
  const ended = (id: string) => flows.result(id).catch(() => flows.get(id));
  return { ...tree, flows, executors, begun, aborted, stepsOf, ended };
}

export const work = (id: string, more = {}) => ({ id, type: "work", ...more });
