/** `nodePaths` drives real nodes of many shapes along the model's paths, and reports those that differ. */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { createMachine } from "xstate";
import { childProcess, createNode, memoryTransport, type Node, pool } from "../../src/index.js";
import { type Here, nodePaths, NodeTestError, type NodeTestPath } from "../../src/testing/index.js";
import { samplePaths } from "../support/sampled-paths.js";

type Options = Partial<Parameters<typeof createNode>[0]>;

const STATES = ["DISCONNECTED", "CONNECTING", "SYNCHRONIZED", "DEGRADED", "FAILED"];
const children = [{ id: "stock", critical: true }, { id: "mail" }];
const start = childProcess(new URL("never-started.js", import.meta.url));
const supervised = [
  { id: "a", start, critical: true },
  { id: "b", start },
];
const shop = (options: Options) => (here: Here) => createNode({ path: "shop", ...options, ...here });

async function runAll(paths: readonly NodeTestPath[]): Promise<void> {
  for (const path of paths) await path.run();
}

test.for<[string, Options]>([
  ["remote children", { children }],
  ["autonomy", { path: "hq.north.shop", autonomous: true, children }],
  ["autonomy and supervised children", { path: "hq.shop", autonomous: true, children: supervised }],
  ["autonomy and a recovery timeout", { path: "hq.shop", autonomous: true, children, recoveryTimeoutMs: 50 }],
  ["one child", { children: [{ id: "mail", remote: true }] }],
  ["supervised children", { children: supervised }],
  ["one_for_all", { children: supervised, supervision: { strategy: "one_for_all" } }],
  ["rest_for_one", { children: supervised, supervision: { strategy: "rest_for_one" } }],
  ["a temporary child", { children: [{ id: "once", start, restart: "temporary" }, ...children] }],
  ["a pool and a machine", { children: [pool("orders"), { id: "pump", machine: createMachine({}) }, ...children] }],
  ["a parent", { path: "acme.eu.shop", children }],
  [
    "thresholds",
    { children: [...children, { id: "ads" }], thresholds: { degraded: { count: 2 }, failed: { count: 2 } } },
  ],
  ["timeouts", { children, initTimeoutMs: 300, recoveryTimeoutMs: 500, detection: "fast", treeId: "eu" }],
  ["no recovery", { children: [...supervised, { id: "mail" }], onFailed: "end" }],
])("a node with %s is checked in all five states", async ([, options]) => {
  const seen = new Set<string>();
  const checkOf = (state: string) => (node: Node) => {
    expect(node.state).toBe(state);
    seen.add(state);
  };
  const states = Object.fromEntries(STATES.map((state) => [state, checkOf(state)]));
  const paths = nodePaths(shop(options), { children: options.children ?? [], states });
  await runAll(samplePaths(paths));
  expect(seen).toEqual(new Set(STATES));
  expect(new Set(paths.map(({ description }) => description)).size).toBe(paths.length);
});

test("a leaf is DEGRADED when its parent leaves", async () => {
  const reasons: string[] = [];
  const states = { DEGRADED: (node: Node) => reasons.push(...node.status.reasons) };
  await runAll(nodePaths(shop({ path: "shop.mail" }), { states }));
  expect(new Set(reasons)).toEqual(new Set(["uplink"]));
});

test.for<[string, Options]>([
  ["fail → FAILED", {}],
  ["init timeout → FAILED", { children }],
  ["recovery timeout → FAILED", { children, recoveryTimeoutMs: 500 }],
  ["stock crashes → FAILED", { children }],
  ["mail leaves → DEGRADED", { children }],
  ["b crashes → DEGRADED", { children: supervised }],
  ["parent leaves → DEGRADED", { path: "shop.mail" }],
  ["parent leaves → DEGRADED", { path: "acme.eu.shop", children, onOrphaned: "pause", recoveryTimeoutMs: 101 }],
])("a consumer that never resumes after %s fails a path", async ([setback, options]) => {
  const pathsOf = (resumes: boolean): NodeTestPath[] => {
    const create = (here: Here) => {
      const node = Object.assign(shop(options)(here), { consumer: { isPaused: false } });
      node.on("state.changed", ({ state }) => {
        if (setback.endsWith(state)) node.consumer.isPaused = true;
        if (state === "SYNCHRONIZED" && resumes) node.consumer.isPaused = false;
      });
      return node;
    };
    const paths = nodePaths(create, {
      states: { SYNCHRONIZED: ({ consumer }) => expect(consumer.isPaused).toBe(false) },
    });
    return paths.filter(({ description }) => description.includes(setback));
  };
  await runAll(samplePaths(pathsOf(true)));
  await expect(runAll(pathsOf(false))).rejects.toThrow("the check of SYNCHRONIZED has failed");
});

test("every path ends with a recovery or a stop, and none is the beginning of another", () => {
  const paths = nodePaths(shop({ path: "acme.shop", children: [...supervised, ...children] }));
  expect.hasAssertions();
  for (const { description } of paths) {
    expect(description).toMatch(/(→ SYNCHRONIZED|stop → DISCONNECTED)$/);
    expect(paths.filter((other) => other.description.startsWith(description))).toHaveLength(1);
  }
});

test("a node that ends at a failure or without its parent is not expected to recover", () => {
  const paths = nodePaths(shop({ path: "shop.mail", onFailed: "end", onOrphaned: "stop" }));
  expect(paths.map(({ description }) => description)).toEqual([
    "start → SYNCHRONIZED, parent sends a document → SYNCHRONIZED",
    "start → SYNCHRONIZED, stop → DISCONNECTED",
    "start → SYNCHRONIZED, fail → FAILED, clean up → DISCONNECTED",
    "start → SYNCHRONIZED, fail → FAILED, stop → DISCONNECTED",
  ]);
});

test("checks can call the stand-ins that are ready, and wait in virtual time", async () => {
  let answers = 0;
  const paths = nodePaths(shop({ children }), {
    standIns: { mail: { commands: { send: () => "sent" } } },
    states: {
      SYNCHRONIZED: async (node) => {
        expect(await node.command("mail", "send")).toBe("sent");
        answers++;
      },
      DEGRADED: (node, { ready }) => expect(node.child("mail")?.link === "alive").toBe(ready.includes("mail")),
    },
  });
  await runAll(samplePaths(paths));
  expect(answers).toBeGreaterThan(0);
  const wait = (node: Node) => new Promise<void>((resolve) => void node.clock.setTimeout(resolve, 20_000));
  await nodePaths(shop({ children }), { states: { CONNECTING: wait } })
    .at(-1)
    ?.run();
});

test("a failed check is reported with its steps and its cause", async () => {
  const cause = new Error("no fallback");
  const paths = nodePaths(shop({ children }), { states: { DEGRADED: () => Promise.reject(cause) } });
  const error: unknown = await runAll(paths).catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(NodeTestError);
  expect(error).toMatchObject({
    code: "NODE_TEST_FAILED",
    cause,
    reason: "the check of DEGRADED has failed: no fallback",
  });
  expect((error as NodeTestError).path.at(-1)).toMatch(/→ DEGRADED$/);
});

test("a node that differs from the model fails, and its hooks still run", async () => {
  let open = 0;
  const create = (here: Here) => {
    const node = shop({ children })(here);
    open++;
    node.onStop("count", () => void open--);
    node.on("state.changed", ({ state }) => state === "DEGRADED" && node.fail("too strict"));
    return node;
  };
  await expect(runAll(nodePaths(create))).rejects.toThrow("enters DEGRADED, but the node entered DEGRADED → FAILED");
  expect(open).toBe(0);
  const lenient = shop({ children: [{ id: "stock" }, { id: "mail" }] });
  await expect(runAll(nodePaths(lenient, { children }))).rejects.toThrow("the model enters FAILED");
});

const BUG = new TypeError("alert is not a function");
const SILENT = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };
const throwBug = (): never => {
  throw BUG;
};
/** Stands for real I/O, which virtual time does not wait for. */
const rejectLater = (): Promise<never> => sleep(30).then(throwBug);
const rejectInVirtualTime = (node: Node): Promise<never> =>
  new Promise<void>((resolve) => void node.clock.setTimeout(resolve, 5_000)).then(throwBug);

test.for<[string, Options]>([
  ["a listener", { extend: (node) => void node.on("state.changed", throwBug) }],
  ["a listener beside a logger", { logger: SILENT, extend: (node) => void node.on("state.changed", throwBug) }],
  ["a listener after I/O", { extend: (node) => void node.on("node.ended", rejectLater) }],
  ["a listener after a timer", { extend: (node) => void node.on("node.ended", () => rejectInVirtualTime(node)) }],
  ["a subscriber", { extend: (node) => void node.actor.subscribe(throwBug) }],
  ["a subscriber's completion", { extend: (node) => void node.actor.subscribe({ complete: throwBug }) }],
  ["a stop hook", { extend: (node) => void node.onStop("close", throwBug) }],
  ["a stop hook after I/O", { extend: (node) => void node.onStop("close", rejectLater) }],
  ["a machine's action", { machine: createMachine({ entry: rejectLater }) }],
  ["the logger", { logger: { ...SILENT, info: throwBug } }],
  ["the inspector", { inspect: throwBug }],
  ["telemetry", { telemetry: { attach: throwBug } }],
])("an error of %s fails every path", async ([, options]) => {
  expect.hasAssertions();
  for (const path of samplePaths(nodePaths(shop(options)))) {
    await expect(path.run()).rejects.toMatchObject({ code: "NODE_TEST_FAILED", cause: BUG });
  }
});

test("a listener's error fails only its own path, at its step, among concurrent paths", async () => {
  const extend = (node: Node): void => void node.on("state.changed", ({ state }) => state === "DEGRADED" && throwBug());
  const paths = nodePaths(shop({ children, extend }));
  const lastSteps = await Promise.all(paths.map(({ run }) => run().catch((error: NodeTestError) => error.path.at(-1))));
  expect(lastSteps).toEqual(
    paths.map(({ description }) => description.split(", ").find((step) => /DEGRADED$|dies silently/.test(step))),
  );
});

test.for<[string, Options]>([
  ["a slow stop hook", { extend: (node) => void node.onStop("close", () => sleep(400)) }],
  [
    "a slow stop hook after a failure",
    { onFailed: "end", extend: (node) => void node.onStop("close", () => sleep(400)) },
  ],
  ["a recovery timeout too short for a parent's return", { path: "shop.mail", recoveryTimeoutMs: 1 }],
  ["a listener that never ends", { extend: (node) => void node.on("state.changed", () => new Promise(() => {})) }],
])("%s fails no path", async ([, options]) => {
  await expect(runAll(samplePaths(nodePaths(shop(options))))).resolves.toBeUndefined();
});

test("mistakes in the arguments are named", () => {
  const create = shop({ children });
  expect(() => nodePaths(() => createNode({ path: "shop", transport: memoryTransport() }))).toThrow("...here");
  expect(() => nodePaths((async (here: Here) => create(here)) as never)).toThrow("not a promise");
  expect(() => nodePaths(create, { children: [{ id: "stock" }] })).toThrow("declares (stock, mail)");
  expect(() => nodePaths(create, { states: { READY: () => {} } as never })).toThrow("READY");
  expect(() => nodePaths(create, { standIns: { post: {} } })).toThrow("post");
  expect(() => nodePaths(shop({}), { states: { DEGRADED: () => {} } })).toThrow("never rests in DEGRADED");
});

test("an autonomous node starts, fails and recovers before it has a parent", () => {
  const descriptions = nodePaths(shop({ path: "hq.shop", autonomous: true })).map(({ description }) => description);
  expect(descriptions).toContain(
    "start → DEGRADED, fail → FAILED, clean up → DISCONNECTED, retry → DEGRADED, parent appears → SYNCHRONIZED",
  );
});
