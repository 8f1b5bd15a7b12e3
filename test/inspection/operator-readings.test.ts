/** A node's detail and the incidents of a tree, for somebody who comes after it all happened. */
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { contract, nodeOperations, operation } from "../../src/index.js";
import type { Incident } from "../../src/inspection/incident.js";
import { resolveNodeOptions } from "../../src/tree/node/options/resolve-options.js";
import { NodeRuntime } from "../../src/tree/node/runtime.js";
import type { ChildLink } from "../../src/tree/node/children/child-link.js";
import { encodePayload } from "../../src/tree/protocol/payloads/payload.js";
import { World } from "../tree/node/kit.js";
import { operatedTree } from "./operated-tree.js";
import { incidentLog } from "../../src/inspection/operating/incidents.js";

const story = (incidents: readonly Incident[]) => incidents.map(({ kind, path }) => `${kind} ${path}`);
const fail = (text: unknown): never => {
  throw new Error(String(text));
};

describe("detail", () => {
  test("has children, calls without their inputs, and schemas, as plain JSON", async () => {
    const { world, shop, a, detail } = await operatedTree({ a: { concurrency: 1 } });
    a.serve(contract("orders", 1, { one: operation({ input: z.object({ sku: z.string() }), output: z.number() }) }), {
      one: () => 1,
    });
    await a.startChild({ id: "z", remote: true });
    for (const target of ["a", "a", "a.x", "a.z"])
      void shop.tryCommand(target, "forever", "secret", { idempotent: true });
    void a.call("shop.b", "forever").catch(() => {});
    await world.run(100);
    const told = await detail("shop.a");
    expect(told).toMatchObject({ state: "DEGRADED", reasons: ["children"], epoch: a.epoch, concurrency: 1 });
    expect(told.children).toMatchObject([
      { path: "shop.a.z", supervision: null },
      { supervision: { state: "running", restart: "permanent", generation: 1 } },
    ]);
    expect(told.calls.map(({ state, peer }) => `${state} ${peer}`)).toEqual([
      "running shop",
      "queued shop",
      "sent shop.b",
      "sent shop.a.x",
      "unsent shop.a.z",
    ]);
    expect(told.operations.at(-1)).toMatchObject({ command: "orders@1.one", input: { required: ["sku"] } });
    expect(JSON.parse(JSON.stringify(told))).toEqual(told);
    expect(JSON.stringify(told)).not.toContain("secret");
  });

  test("has the last events without a logger, and none of an uneventful start", async () => {
    const { world, a, detail } = await operatedTree({ x: { commands: { fail } } });
    expect((await detail("shop.a.x")).events).toEqual([]);
    for (let n = 0; n < 63; n++) await world.settle(a.tryCommand("x", "fail", Math.min(n, 60)));
    const { events } = await detail("shop.a.x");
    expect(events).toHaveLength(50);
    expect(events.at(-1)).toMatchObject({ level: "error", event: "handler.failed", count: 3 });
  });

  test.for([0, 2_000])("hides a secret in a last event with %i further characters", async (length) => {
    const { world, a, detail } = await operatedTree({ x: { commands: { fail } } });
    await world.settle(a.tryCommand("x", "fail", `postgres://shop:hunter2@db is down ${"x".repeat(length)}`));
    const shown = await detail("shop.a.x");
    expect(shown.events.at(-1)?.text).toContain("@db is down");
    expect(JSON.stringify(shown)).not.toContain("hunter2");
  });

  test("is cut to what the transport carries, and counts the rest", async () => {
    const { world, shop, commands, detail } = await operatedTree();
    await world.up(
      world.node({
        path: "shop.c",
        commands: { ...commands, fail },
        process: world.process({ maxPayloadBytes: 16_384 }),
      }),
    );
    for (let n = 0; n < 60; n++)
      for (const name of ["fail", "forever"]) void shop.tryCommand("c", name, `${n} ${"x".repeat(900)}`);
    await world.run(100);
    const { events, totals } = await detail("shop.c");
    expect(totals.running + totals.queued).toBe(60);
    expect(events.at(-1)?.text).toContain("59 x");
  });
});

describe("incidents", () => {
  test("of a healthy tree cost no message", async () => {
    const { world, shop, incidents } = await operatedTree();
    expect(story(await incidents())).toEqual(["root shop"]);
    await world.settle(shop.shutdownTree());
    expect(world.sent("status.incidents")).toEqual([]);
  });

  test("outlive the supervisor that saw them", async () => {
    const { world, a, x, incidents } = await operatedTree({ a: { supervision: { intensity: 1 }, onFailed: "end" } });
    x().fail("first");
    await world.run(1_000);
    x().fail("second");
    await world.settle(a.ended);
    const told = await incidents("shop.a");
    expect(story(told)).toEqual(["restart shop.a.x", "recovery shop.a.x", "escalation shop.a.x", "failure shop.a"]);
    expect(told[0]?.text).toMatch(/restarts.*first/);
  });

  test("tell of loss, return and fencing", async () => {
    const { world, b, incidents } = await operatedTree({ shop: { handoverMs: 0 } });
    world.kill(b);
    await world.run(30_000);
    for (let n = 0; n < 2; n++) await world.up(world.node({ path: "shop.b" }));
    expect(story(await incidents("shop.b"))).toEqual(["loss shop.b", "recovery shop.b", "fencing shop.b"]);
  });

  test("reach a new root, also those of the time without one", async () => {
    const { world, shop, x, act, incidents } = await operatedTree();
    await act("drain", "shop.a.x");
    world.kill(shop);
    x().fail("alone");
    await world.run(30_000);
    await world.up(world.node({ path: "shop", children: [{ id: "a" }] }));
    expect(story(await incidents())).toEqual(["action shop.a.x", "restart shop.a.x", "recovery shop.a.x", "root shop"]);
  });

  test("count once when they are told again, and are bounded kind by kind", async () => {
    const { world, a, web, x, incidents } = await operatedTree();
    x().fail("early");
    await world.run(1_000);
    a.fail("for a new session");
    await world.run(10_000);
    for (let n = 0; n < 120; n++) {
      await world.settle(
        web.call("shop.a", nodeOperations.record, {
          action: "retry",
          target: `task ${n}`,
          by: "ada",
          done: true,
          text: "ok",
        }),
      );
    }
    const told = await incidents();
    expect(told.filter(({ kind }) => kind === "restart")).toHaveLength(1);
    expect(told.filter(({ kind }) => kind === "action")).toHaveLength(100);
    expect(told.at(-1)?.text).toBe("retry task 119: ok");
  });

  test("are taken from a child only for its own subtree, well formed, and not from the future", () => {
    const { clock, broker: transport } = new World();
    const root = new NodeRuntime(
      "shop",
      resolveNodeOptions({ path: "shop", children: [{ id: "a" }], clock, transport }),
    );
    const [incidents, link] = [incidentLog.need(root), root.children.get("a") as ChildLink];
    const good = { id: "1", atMs: 8e15, kind: "loss", path: "shop.a.x", text: "", by: "", caller: "" };
    const bad = [{ path: "shop.ab" }, { kind: "later" }, { text: 1 }, { atMs: -1 }].map((part, id) => ({
      ...good,
      id: `bad${id}`,
      ...part,
    }));
    incidents.receive(link, encodePayload([null, ...bad, { ...good, more: 1 }], "data"));
    incidents.receive(link, Uint8Array.of(0xc1));
    expect(incidents.list("shop")).toEqual([{ ...good, atMs: clock.wallNow() }]);
    expect(root.core.dropped.get("garbled incidents")).toBe(1);
    // Nor does a child keep others' incidents out by using their ids first.
    incidents.receive(link, encodePayload([{ ...good, id: `${root.core.boot}.1` }], "data"));
    incidents.note("action", "shop", "cancelled");
    expect(story(incidents.list("shop"))).toContain("action shop");
  });
});
