/** `nodePaths` passes correct nodes that add children at run time, and still finds their faults. */
import { expect, test } from "vitest";
import { createMachine } from "xstate";
import { createNode, type Node } from "../../src/index.js";
import { type Here, nodePaths } from "../../src/testing/index.js";
import { samplePaths } from "../support/sampled-paths.js";

type Options = Partial<Parameters<typeof createNode>[0]>;

const machine = createMachine({});
const template = { machine };
const mail = [{ id: "mail" }];
const standIns = { md: { extend: (md: Node) => void md.synchronize(["btc", "eth"]) } };

/** Starts a child for each entry of its parent's document. A start is rejected if the node fails meanwhile. */
function venue(options: Options, started = new Set<string>()): (here: Here) => Node {
  return (here) => {
    const node = createNode({ path: "md.venue", supervision: { template }, ...options, ...here });
    node.on("sync.received", ({ document }) => {
      for (const id of document as string[]) {
        if (node.child(id) !== undefined) continue;
        node.startChild({ id }).then(
          () => started.add(id),
          () => started.delete(id),
        );
      }
    });
    return node;
  };
}

test.for<[string, Options]>([
  ["no other children", {}],
  ["remote children that all fail", { children: mail }],
  ["one_for_all", { children: [{ id: "a", machine }], supervision: { template, strategy: "one_for_all" } }],
  ["a count as its threshold", { children: mail, thresholds: { degraded: { count: 2 }, failed: { count: 1 } } }],
  ["a fraction as its threshold", { children: mail, thresholds: { degraded: { fraction: 0.5 } } }],
  ["listed children", { machine, machineOptions: { children: () => [{ id: "sol" }] } }],
])("a node that adds children passes with %s", async ([, options]) => {
  const started = new Set<string>();
  let startedMax = 0;
  const paths = nodePaths(venue(options, started), { children: options.children ?? [], standIns });
  for (const path of samplePaths(paths)) {
    await path.run();
    startedMax = Math.max(startedMax, started.size);
  }
  expect(startedMax).toBe(2);
});

test("a path goes on to a recovery timeout, which added children do not change", async () => {
  let failures = 0;
  const options = { children: mail, standIns, states: { FAILED: () => void failures++ } };
  const paths = nodePaths(venue({ children: mail, recoveryTimeoutMs: 500 }), options);
  await paths.find(({ description }) => description.includes("mail leaves → DEGRADED, recovery timeout"))?.run();
  expect(failures).toBeGreaterThan(0);
});

test("a node that fails when its added child is ready does not pass", async () => {
  const create = (here: Here): Node => {
    const node = venue({})(here);
    node.on("supervision.decided", ({ decision }) => void (decision === "ready" && node.fail("a bug")));
    return node;
  };
  await expect(nodePaths(create, { standIns })[0]?.run()).rejects.toThrow(/the node entered .*FAILED/);
});
