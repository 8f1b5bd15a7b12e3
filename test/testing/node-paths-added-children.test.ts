/** `nodePaths` passes correct nodes that add children at run time, and still finds their faults. */
import { expect, test } from "vitest";
import { createMachine } from "xstate";
import { createNode, type Node } from "../../src/index.js";
import { type Here, nodePaths } from "../../src/testing/index.js";

type Options = Partial<Parameters<typeof createNode>[0]>;

const machine = createMachine({});
const template = { machine };
const remote = [{ id: "stock" }, { id: "mail" }];
const standIns = { md: { extend: (md: Node) => void md.synchronize(["btc", "eth"]) } };

/** Starts a child for each entry of its parent's document. */
const venue = (options: Options) => (here: Here) => {
  const node = createNode({ path: "md.venue", supervision: { template }, ...options, ...here });
  node.on("sync.received", async ({ document }) => {
    for (const id of document as string[]) if (node.child(id) === undefined) await node.startChild({ id });
  });
  return node;
};

test.for<[string, Options]>([
  ["no other children", {}],
  ["remote children, which may all fail", { children: remote }],
  [
    "a supervised child and one_for_all",
    { children: [{ id: "a", machine }], supervision: { template, strategy: "one_for_all" } },
  ],
  ["a count as its threshold", { children: remote, thresholds: { degraded: { count: 2 }, failed: { count: 2 } } }],
  ["a fraction as its threshold", { children: remote, thresholds: { degraded: { fraction: 0.5 } } }],
  ["a recovery timeout", { children: [{ id: "mail" }], recoveryTimeoutMs: 500 }],
  ["listed children", { children: [{ id: "mail" }], machine, machineOptions: { children: () => [{ id: "sol" }] } }],
])("a node that adds children passes with %s", { timeout: 120_000 }, async ([, options]) => {
  let addedMax = 0;
  const count = (node: Node): void => {
    addedMax = Math.max(addedMax, node.whichChildren().filter(({ id }) => id === "btc" || id === "eth").length);
  };
  const paths = nodePaths(venue(options), {
    children: options.children ?? [],
    standIns,
    states: { SYNCHRONIZED: count },
  });
  for (const path of paths) await path.run();
  expect(addedMax).toBe(2);
});

test("a path goes on to a recovery timeout, which added children do not change", async () => {
  const children = [{ id: "mail" }];
  let failures = 0;
  const options = { children, standIns, states: { FAILED: () => void failures++ } };
  const paths = nodePaths(venue({ children, recoveryTimeoutMs: 500 }), options);
  await paths.find(({ description }) => description.includes("mail leaves → DEGRADED, recovery timeout"))?.run();
  expect(failures).toBeGreaterThan(0);
});

test("a node that fails when its added child is ready does not pass", async () => {
  const create = (here: Here): Node => {
    const node = venue({})(here);
    node.on("supervision.decided", ({ decision }) => void (decision === "ready" && node.fail("a bug")));
    return node;
  };
  await expect(nodePaths(create, { standIns })[0]?.run()).rejects.toThrow("FAILED");
});
