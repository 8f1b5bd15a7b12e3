/** A tree in real time whose nodes are orchestrators on one state, of either kind. */
import { expect, onTestFinished } from "vitest";
import { createNode, memoryLog, memoryTransport, type Node, type NodeOptions } from "../../../src/index.js";
import { hosting } from "../../../src/services.js";
import {
  type StateManager,
  type UserWrite,
  workflows,
  type Workflows,
  type WorkflowsOptions,
  type WorkflowState,
} from "../../../src/workflows.js";

/** An empty state, and a place for users' own writes beside it. */
export interface Backend {
  readonly stateOf: (node: Node) => StateManager;
  readonly effect: (name: string) => UserWrite;
  readonly failingWrite: UserWrite;
  /** Sorted; each as often as it was written. */
  readonly effects: () => Promise<readonly string[]>;
}

export type OpenBackend = (root: Node) => Promise<Backend>;

export async function openStage(
  open: OpenBackend,
  options: WorkflowsOptions = {},
  shared: Pick<NodeOptions, "clock" | "logger"> = {},
) {
  const transport = memoryTransport();
  const root = createNode({
    path: "shop",
    transport,
    ...shared,
    ...hosting(memoryLog(shared.clock && { clock: shared.clock })),
  });
  await root.start();
  const backend = await open(root);
  onTestFinished(() => root.shutdownTree());
  const join = async (id: string): Promise<Node> => {
    const node = createNode({ path: `shop.${id}`, transport, ...shared });
    await node.start();
    await node.until("SYNCHRONIZED");
    return node;
  };
  const orchestrate = (node: Node, given: WorkflowsOptions) =>
    workflows(node, { state: backend.stateOf(node), pollMs: 20, drainMs: 0, ...given });
  const another = async (id: string, given: WorkflowsOptions = {}) => orchestrate(await join(id), given);
  return { ...backend, root, join, another, flows: orchestrate(root, options) };
}

export function statuses({ steps }: WorkflowState): Record<string, string> {
  return Object.fromEntries(Object.values(steps).map(({ id, status }) => [id, status]));
}

export function untilSteps(flows: Workflows, id: string, wanted: Record<string, string>): Promise<void> {
  return expect.poll(async () => statuses(await flows.get(id))).toMatchObject(wanted);
}

export function fail(message = "no"): never {
  throw new Error(message);
}
