/** `nodePaths` fails a service with any one of these bugs, and passes correct services among their stand-ins. */
import { describe, expect, test } from "vitest";
import { childProcess, createNode, type Node } from "../../src/index.js";
import { type Here, nodePaths, type NodeTestOptions } from "../../src/testing/index.js";
import { samplePaths } from "../support/sampled-paths.js";

type Options = Partial<Parameters<typeof createNode>[0]>;

const start = childProcess(new URL("never-started.js", import.meta.url));
const orders = (options: Options) => (here: Here) =>
  createNode({ path: "shop.orders", logger: "silent", ...options, ...here });

async function runAll<Tested extends Node>(create: (here: Here) => Tested, options?: NodeTestOptions<Tested>) {
  for (const path of nodePaths(create, options)) await path.run();
}

/** For a correct service. A bug may show on only one path, so `runAll` looks for it. */
async function runSample<Tested extends Node>(create: (here: Here) => Tested, options?: NodeTestOptions<Tested>) {
  for (const path of samplePaths(nodePaths(create, options))) await path.run();
}

const BUGS = [
  ["ignores a dead child", /mail (dies silently|crashes)/],
  ["reconnects only once", /mail (leaves|crashes).*mail (leaves|crashes)/s],
  ["resumes only once", /→ FAILED.*→ FAILED/s],
  ["throws at a document", /parent sends a document/],
] as const;

describe.each<[string, Options]>([
  ["remote", { children: [{ id: "mail" }, { id: "stock" }] }],
  ["supervised", { children: [{ id: "mail", start }] }],
])("a service with %s children", (_, options) => {
  function runWith(bug?: (typeof BUGS)[number][0]): Promise<void> {
    const create = (here: Here) => {
      const node = Object.assign(orders(options)(here), { usesMail: false, isPaused: false });
      let joins = 0;
      let failures = 0;
      node.on("child.changed", ({ id, state }) => {
        if (id !== "mail") return;
        if (state === "alive") node.usesMail = ++joins <= 2 || bug !== "reconnects only once";
        if (state === "failed" || state === "left") node.usesMail = false;
        if (state === "dead" && bug !== "ignores a dead child") node.usesMail = false;
      });
      node.on("state.changed", ({ state }) => {
        if (state === "FAILED") failures++;
        node.isPaused = state === "FAILED" || (failures > 1 && bug === "resumes only once");
      });
      node.on("sync.received", ({ document }) => (document as { flags: string[] }).flags.length);
      node.on("sync.received", () => expect(bug).not.toBe("throws at a document"));
      return node;
    };
    const run = bug === undefined ? runSample : runAll;
    return run(create, {
      states: {
        SYNCHRONIZED: ({ usesMail, isPaused }) => expect([usesMail, isPaused]).toEqual([true, false]),
        DEGRADED: ({ usesMail }, { ready }) => expect(usesMail).toBe(ready.includes("mail")),
      },
    });
  }

  test("passes without a bug", () => expect(runWith()).resolves.toBeUndefined());

  test.each(BUGS)("fails if it %s", (bug, steps) => expect(runWith(bug)).rejects.toThrow(steps));

  test("reaches stand-ins by their paths, and prefers a child's id", async () => {
    const named = (name: string) => ({ commands: { name: () => name } });
    const paths = ["shop", "shop.users", "shop.billing.eu", "shop.orders.mail.smtp", "shop.orders.mail"];
    const standIns = { mail: named("id"), ...Object.fromEntries(paths.map((path) => [path, named(path)])) };
    const SYNCHRONIZED = async (node: Node): Promise<void> => {
      const names = await Promise.all(paths.map((path) => node.call(path, "name")));
      expect(names).toEqual([...paths.slice(0, -1), "id"]);
    };
    await runSample(orders({ ...options, initTimeoutMs: 300 }), { standIns, states: { SYNCHRONIZED } });
  });
});

test.each<[string, (node: Node) => unknown]>([
  ["reads node.synced", (node) => expect(node.synced?.document).toBe("EUR")],
  ["calls its parent", (node) => node.call("shop", "currency")],
])("a listener that %s fails only if the parent has a document", async (_, listener) => {
  const create = orders({ extend: (node) => void node.on("sync.received", () => listener(node)) });
  await runAll(create);
  const standIns = { shop: { extend: (node: Node) => void node.synchronize("USD") } };
  await expect(runAll(create, { standIns })).rejects.toThrow("sync.received");
});

test("a listener gets each version of the parent's document", async () => {
  const seen = new Set<string>();
  const extend = (node: Node): void =>
    void node.on("sync.received", ({ version, document }) => seen.add(`${version} ${String(document)}`));
  await runAll(orders({ extend }), { standIns: { shop: { extend: (node) => void node.synchronize("EUR") } } });
  expect(seen).toEqual(new Set(["1 EUR", "2 EUR"]));
});

test.each<Options>([
  { supervision: { childIntensity: 1 } },
  { supervision: { intensity: 1 } },
  { supervision: { intensity: 2, strategy: "one_for_all" } },
  { recoveryTimeoutMs: 350 },
  { recoveryTimeoutMs: 27_000 },
  { thresholds: { degraded: { count: 2 } } },
  { detection: "fast" },
])("the paths stay within the limits %j", async (limits) => {
  const children = [{ id: "mail", start }, { id: "stock" }];
  await expect(runSample(orders({ children, ...limits }))).resolves.toBeUndefined();
});

test.each(["shop.orders", "shop.orders.typo", "other.users", "shop..users"])("%s cannot have a stand-in", (key) => {
  expect(() => nodePaths(orders({}), { standIns: { [key]: {} } })).toThrow(`standIns.${key}`);
});
