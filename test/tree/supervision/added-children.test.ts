/** What children that are added at run time do to their parent while they start, or crash in their machine's first step. */
import { describe, expect, test } from "vitest";
import { type AnyStateMachine, createMachine } from "xstate";
import { createNode, DependencyDownError, type Node, type StartContext } from "../../../src/index.js";
import { stage } from "../../machine-nodes/stage.js";

type Options = Parameters<ReturnType<typeof stage>["add"]>[1];
type Added = Parameters<Node["startChild"]>[0];

async function parent(options: Options = {}) {
  const { world, add } = stage();
  const shop = add("shop", options);
  await world.run(500);
  const states: string[] = [];
  shop.on("state.changed", ({ state }) => void states.push(state));
  /** Returns how `startChild` has ended after this time. */
  async function outcomeOf(child: Added, afterMs: number): Promise<string> {
    let outcome = "pending";
    shop.startChild(child).then(
      () => (outcome = "resolved"),
      ({ name }: Error) => (outcome = name),
    );
    await world.run(afterMs);
    return outcome;
  }
  const children = (): string[] =>
    shop.whichChildren().map(({ id, state, generation }) => `${id} ${state} ${generation}`);
  return { world, shop, states, outcomeOf, children };
}

function loading(loadMs: number, nodes: Node[] = []): (context: StartContext) => Node {
  return ({ path, transport, clock, random }) => {
    const node = createNode({ path, transport, clock, random });
    node.onStart("data", () => new Promise<void>((resolve) => clock.setTimeout(resolve, loadMs)));
    nodes.push(node);
    return node;
  };
}

/** A machine whose first step throws in its first `times` starts. */
function crashing(times = Infinity, error = new Error("the port is busy")): AnyStateMachine {
  let starts = 0;
  const open = (): void => {
    starts++;
    if (starts <= times) throw error;
  };
  return createMachine({ entry: open });
}

const healthy = createMachine({});

describe("the first start of an added child", () => {
  test.for([false, true])("degrades the parent beyond its recovery timeout (critical: %s)", async (critical) => {
    const { states, outcomeOf } = await parent({ recoveryTimeoutMs: 2_000 });
    expect(await outcomeOf({ id: "a", start: loading(8_000), critical }, 10_000)).toBe("resolved");
    expect(states).toEqual(["DEGRADED", "SYNCHRONIZED"]);
  });

  test("leaves the whole recovery timeout to a child that is lost meanwhile", async () => {
    const { world, shop, states, outcomeOf } = await parent({ recoveryTimeoutMs: 2_000 });
    await outcomeOf({ id: "a", start: loading(12_000) }, 5_000);
    await shop.startChild({ id: "archive", remote: true });
    await world.run(1_900);
    expect(states).toEqual(["DEGRADED"]);
    await world.run(200);
    expect(states[1]).toBe("FAILED");
  });

  test("is the only one that the recovery timeout spares", async () => {
    const nodes: Node[] = [];
    const { world, states, outcomeOf } = await parent({ recoveryTimeoutMs: 2_000 });
    await outcomeOf({ id: "a", start: loading(3_000, nodes) }, 4_000);
    nodes[0]?.fail("a gap in the sequence");
    await world.run(2_500);
    expect(states.slice(0, 4)).toEqual(["DEGRADED", "SYNCHRONIZED", "DEGRADED", "FAILED"]);
  });

  test("delays a CONNECTING parent if the child is critical", async () => {
    const { world, shop, outcomeOf } = await parent({ children: [{ id: "mail", start: loading(1_000) }] });
    await outcomeOf({ id: "ledger", start: loading(6_000), critical: true }, 3_000);
    expect(shop.state).toBe("CONNECTING");
    await world.run(4_000);
    expect(shop.state).toBe("SYNCHRONIZED");
  });
});

test("a listed child is missed after a crash, but not during its first start", async () => {
  const nodes: Node[] = [];
  const { world, shop, states, children } = await parent({
    machine: healthy,
    machineOptions: { children: () => [{ id: "a" }] },
    supervision: { template: { start: loading(3_000, nodes) } },
  });
  expect([shop.state, ...children()]).toEqual(["SYNCHRONIZED", "a starting 1"]);
  await world.run(4_000);
  expect(states).toEqual([]);
  nodes[0]?.fail("a gap in the sequence");
  await world.run(5_000);
  expect(states).toEqual(["DEGRADED", "SYNCHRONIZED"]);
});

describe("an added machine that crashes in its first step", () => {
  test.for(["one_for_one", "one_for_all", "rest_for_one"] as const)(
    "is rejected, and restarts no sibling under %s",
    async (strategy) => {
      const { states, outcomeOf, children } = await parent({ supervision: { strategy } });
      await outcomeOf({ id: "good", machine: healthy }, 500);
      expect(await outcomeOf({ id: "bad", machine: crashing() }, 60_000)).toBe("ChildNotStartedError");
      expect(children()).toEqual(["good running 1"]);
      expect(states).not.toContain("FAILED");
    },
  );

  test("is rejected with the machine's error", async () => {
    const { world, shop } = await parent();
    const rejection = shop.startChild({ id: "bad", machine: crashing() }).catch((error: Error) => error.message);
    await world.run(60_000);
    expect(await rejection).toContain("the port is busy");
  });

  test("is rejected where onFailure would fail the parent", async () => {
    const { states, outcomeOf, children } = await parent();
    const bad = { id: "bad", machine: crashing(), onFailure: () => "escalate" as const };
    expect(await outcomeOf(bad, 5_000)).toBe("ChildNotStartedError");
    expect(children()).toEqual([]);
    expect(states).not.toContain("FAILED");
  });

  test("resolves, and stays down, where onFailure stops it", async () => {
    const { shop, outcomeOf, children } = await parent();
    const bad = { id: "bad", machine: crashing(), onFailure: () => "stop" as const };
    expect(await outcomeOf(bad, 5_000)).toBe("resolved");
    expect(children()).toEqual(["bad stopped 1"]);
    expect(shop.state).toBe("SYNCHRONIZED");
  });

  test("is awaited until a restart succeeds, without the shared budget", async () => {
    const { world, shop, states } = await parent({ supervision: { intensity: 1, childIntensity: 3 } });
    const started = shop.startChild({ id: "meter", machine: crashing(3) });
    await world.run(20_000);
    expect(await started).toMatchObject({ state: "running", generation: 4 });
    expect(states).toEqual(["DEGRADED", "SYNCHRONIZED"]);
  });

  test("is rejected if it is terminated between two starts", async () => {
    const { world, shop, children } = await parent({ supervision: { backoff: { baseMs: 2_000, maxMs: 2_000 } } });
    const rejection = shop.startChild({ id: "bad", machine: crashing() }).catch((error: Error) => error.name);
    await world.run(300);
    void shop.terminateChild("bad");
    await world.run(5_000);
    expect([await rejection, children()]).toEqual(["ChildNotStartedError", []]);
  });

  test("counts as started if it is temporary", async () => {
    const { outcomeOf } = await parent();
    expect(await outcomeOf({ id: "bad", machine: crashing(), restart: "temporary" }, 500)).toBe("resolved");
  });

  test("counts as started if it would rest", async () => {
    const { outcomeOf } = await parent({ supervision: { cooldownMs: 5_000 } });
    expect(await outcomeOf({ id: "bad", machine: crashing() }, 500)).toBe("resolved");
  });

  test("counts as started if a dependency is down, and is restarted until it runs", async () => {
    const { world, outcomeOf, children } = await parent();
    const machine = crashing(6, new DependencyDownError("the database is down"));
    expect(await outcomeOf({ id: "meter", machine }, 50)).toBe("resolved");
    await world.run(120_000);
    expect(children()).toEqual(["meter running 7"]);
  });

  test("counts as started if it still crashes after a period", async () => {
    const supervision = { periodMs: 5_000, childIntensity: 100, intensity: 100, backoff: { baseMs: 500, maxMs: 500 } };
    const { world, shop } = await parent({ supervision });
    const startMs = world.clock.now();
    const waitedMs = shop.startChild({ id: "bad", machine: crashing() }).then(() => world.clock.now() - startMs);
    await world.run(10_000);
    expect(await waitedMs).toBeGreaterThanOrEqual(5_000);
    expect(await waitedMs).toBeLessThan(6_000);
  });
});

test("an added machine that crashes after its first step is started, and then restarted", async () => {
  const { outcomeOf, children } = await parent();
  let polls = 0;
  const poll = (): void => {
    polls++;
    if (polls === 1) throw new Error("the first answer is garbage");
  };
  const machine = createMachine({ after: { 200: { actions: poll } } });
  expect(await outcomeOf({ id: "meter", machine }, 100)).toBe("resolved");
  await outcomeOf({ id: "other", machine: healthy }, 5_000);
  expect(children()).toEqual(["meter running 2", "other running 1"]);
});

test("a declared machine that crashes in its first step does not delay its parent", async () => {
  const children = [
    { id: "meter", machine: crashing(), critical: true },
    { id: "pump", machine: healthy },
  ];
  const { world, shop, children: described } = await parent({ children, supervision: { cooldownMs: 5_000 } });
  await world.run(1_500);
  expect(shop.health.ready).toBe(true);
  expect(described()).toContain("pump running 1");
});
