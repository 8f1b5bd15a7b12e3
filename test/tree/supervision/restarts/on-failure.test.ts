/** A parent decides by what a child failed of: start it again, leave it down, or fail itself. */
import { describe, expect, test } from "vitest";
import {
  type ChildFailure,
  createNode,
  type FailureDirective,
  HandlerError,
  type Node,
  type OwnedChildSpec,
  type StartContext,
} from "../../../../src/index.js";
import { record, World } from "../../node/kit.js";
import { family, only } from "../kit.js";

/** `shop` with the children `a` and `b`, and what was asked about `a`. */
function asked(world: World, answer: (failure: ChildFailure) => unknown, spec: Partial<OwnedChildSpec> = {}) {
  const failures: ChildFailure[] = [];
  const onFailure = (failure: ChildFailure): FailureDirective => {
    failures.push(failure);
    return answer(failure) as FailureDirective;
  };
  const warnings: string[] = [];
  const warn = (_: object, message: string) => void warnings.push(message);
  const logger = { debug() {}, info() {}, warn, error: warn };
  return { ...family(world, ["a", "b"], { logger, each: { a: { onFailure, ...spec } } }), failures, warnings };
}

const NO_LICENCE = { code: "NO_LICENCE", details: { days: 0 } };

describe("a child that failed", () => {
  test("stays down where that is decided, until it is restarted; what it failed of is told", async () => {
    const world = new World();
    const { shop, of, decisions, failures } = asked(world, ({ code }) => (code === "NO_LICENCE" ? "stop" : "restart"));
    await world.up(shop);
    of("a").latest.fail("out of luck");
    await world.until(() => only(decisions, "ready").length === 3);
    of("a").latest.fail("no licence", NO_LICENCE);
    await world.until(() => only(decisions, "finished").length === 1);
    expect(failures).toEqual([
      { id: "a", kind: "failed", reason: "out of luck", code: "", details: undefined, attempt: 1 },
      { id: "a", kind: "failed", reason: "no licence", ...NO_LICENCE, attempt: 2 },
    ]);
    await world.until(() => shop.state === "SYNCHRONIZED");
    await world.run(60_000);
    expect([of("a").attempts, shop.whichChildren()[0]?.state]).toEqual([2, "stopped"]);
    await world.settle(shop.restartChild("a"));
    expect(of("a").attempts).toBe(3);
  });

  test("and is critical is missed while it stays down, until its user ends it for good or starts it again", async () => {
    const world = new World();
    const { shop, of, decisions } = asked(world, () => "stop", { critical: true });
    await world.up(shop);
    of("a").latest.fail("no licence", NO_LICENCE);
    await world.until(() => only(decisions, "finished").length === 1);
    await world.run(60_000);
    expect([shop.state, shop.status.reasons]).toEqual(["DEGRADED", ["children"]]);
    await world.settle(shop.restartChild("a"));
    await world.until(() => shop.state === "SYNCHRONIZED");
    of("a").latest.fail("no licence", NO_LICENCE);
    await world.until(() => shop.state === "DEGRADED" && only(decisions, "finished").length === 2);
    await world.settle(shop.terminateChild("a"));
    await world.until(() => shop.state === "SYNCHRONIZED");
  });

  test("and is critical keeps its parent from starting where its own start is given up", async () => {
    const world = new World();
    const { shop, of } = asked(world, () => "stop", { critical: true });
    of("a").fault = new Error("no licence");
    await shop.start();
    await world.until(() => shop.state === "FAILED");
    expect(shop.status.available).toBeLessThan(shop.status.nodes);
    of("a").fault = null;
    await world.until(() => shop.state === "CONNECTING");
    await world.settle(shop.restartChild("a"));
    await world.until(() => shop.state === "SYNCHRONIZED");
  });

  test("fails its parent where that is decided, whose own parent is told of what", async () => {
    const world = new World();
    const grandchild = asked(world, () => "escalate");
    const failures: ChildFailure[] = [];
    const onFailure = (failure: ChildFailure): FailureDirective => {
      failures.push(failure);
      return "stop";
    };
    let lowest: Node | null = null;
    const below = ({ path, transport, clock, random }: StartContext): Node =>
      (lowest = createNode({ path, transport, clock, random }));
    const start = ({ path, transport, clock, random }: StartContext): Node =>
      createNode({
        path,
        transport,
        clock,
        random,
        children: [{ id: "c", start: below, onFailure: () => "escalate" }],
      });
    const top = world.node({ path: "top", children: [{ id: "middle", start, onFailure }] });
    await world.up(top, grandchild.shop);
    (lowest as Node | null)?.fail("no licence", NO_LICENCE);
    await world.until(() => failures.length === 1);
    expect(failures).toMatchObject([{ id: "middle", reason: "child c failed: no licence", ...NO_LICENCE }]);
    const changes = record(grandchild.shop, "state.changed");
    grandchild.of("a").latest.fail("no licence", NO_LICENCE);
    await world.until(() => grandchild.shop.state === "FAILED");
    expect(changes.at(-1)).toMatchObject({ failure: "child a failed: no licence", ...NO_LICENCE });
    // A root tries again.
    await world.until(() => grandchild.shop.state === "SYNCHRONIZED");
    expect(changes.at(-1)).not.toHaveProperty("code");
  });

  test("that could not be started tells the code and the details of what its start threw", async () => {
    const world = new World();
    const { shop, of, failures, decisions } = asked(world, () => "stop");
    of("a").fault = new HandlerError("NO_LICENCE", { message: "no licence", details: { days: 0 } });
    await shop.start();
    await world.until(() => only(decisions, "finished").length === 1);
    expect(failures).toMatchObject([{ reason: "start failed: no licence", ...NO_LICENCE, attempt: 1 }]);
  });

  test("is not asked about when it finished, was terminated, or gave way to another process at its path", async () => {
    const world = new World();
    const { shop, of, decisions, failures } = asked(world, () => "stop");
    await world.up(shop);
    await world.settle(of("a").latest.stop());
    await world.until(() => only(decisions, "ready").length === 3);
    await world.node({ path: "shop.a" }).start();
    await world.until(() => only(decisions, "adopted").length === 1);
    await world.settle(shop.terminateChild("a"));
    expect(failures).toEqual([]);
  });
});

describe("the usual rules hold", () => {
  test.each<[string, () => unknown, string | null]>([
    ["no opinion", () => undefined, null],
    ["a word that is none", () => "resume", 'what it returns must be restart, stop or escalate, got "resume"'],
    ["a promise", async () => "stop", "what it returns must be restart, stop or escalate, got an object"],
    ["an error", () => expect.fail("it threw"), "it threw"],
  ])("where the answer is %s", async (_, answer, complaint) => {
    const world = new World();
    const { shop, of, decisions, warnings } = asked(world, answer);
    await world.up(shop);
    of("a").latest.fail("out of luck");
    await world.until(() => only(decisions, "restarting").length === 1);
    const complaints = warnings.filter((message) => message.includes("onFailure of child a"));
    expect(complaints).toEqual(complaint === null ? [] : [expect.stringContaining(complaint)]);
  });

  test("where the node was stopped, or the child terminated, while it was asked", async () => {
    const world = new World();
    const { shop, of, decisions } = asked(world, () => {
      void shop.terminateChild("a");
      return "escalate";
    });
    await world.up(shop);
    of("a").latest.fail("out of luck");
    await world.until(() => only(decisions, "terminated").length === 1);
    expect(shop.state).not.toBe("FAILED");
    await world.settle(shop.stop());
  });
});

test("fail refuses a code that is none, details without a code, and what cannot be sent", () => {
  const node = new World().node({ path: "shop" });
  expect(() => node.fail("x", { code: "" })).toThrow("code must be a well-formed string of 1 to 64 characters");
  expect(() => node.fail("x", { details: 1 })).toThrow("details must be given only with a code, got 1");
  expect(() => node.fail("x", { code: "X", details: new Map() })).toThrow("details");
});
