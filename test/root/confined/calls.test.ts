/** What a confining parent lets pass, and whom it believes. */
import { describe, expect, test } from "vitest";
import { type Grant, pool } from "../../../src/index.js";
import { stores } from "../../../src/services.js";
import { testApp } from "../../../src/testing/index.js";
import { recorder } from "../../app/shop.js";
import { Fleet } from "../../tree/node/fleet-kit.js";
import { World } from "../../tree/node/kit.js";
import { confinedTree, verdictOf } from "./kit.js";

const stock = (): number => 12;

describe("the function", () => {
  test.for<[string, () => unknown, number]>([
    ["returns nothing", () => undefined, 0],
    ["throws", () => JSON.parse("{"), 1],
    ["is async", () => Promise.reject(new Error("no database")), 1],
    ["returns true", () => true, 1],
    ["misspells a list", () => ({ requests: ["stock"], request: [] }), 1],
    ["gives a string for a list", () => ({ requests: "stock" }), 1],
  ])("grants nothing if it %s", async ([, confine, errors]) => {
    const { world, leeds, warnings } = await confinedTree({}, { confine: confine as () => Grant, requests: { stock } });
    expect(await verdictOf(world, leeds.request("stock"))).toBe("FORBIDDEN");
    expect(await verdictOf(world, leeds.request("stock"))).toBe("FORBIDDEN");
    expect(warnings.filter(({ event }) => event === "user.failed")).toHaveLength(errors);
  });

  test("is not asked about clients", async () => {
    const { world } = await confinedTree({}, { requests: { stock } });
    const client = world.client({ root: "hq" });
    expect(await world.settle(client.request("stock"))).toBe(12);
  });

  test("is not asked about an application's replicas", async () => {
    const asked: string[] = [];
    const confine = (id: string): Grant => (asked.push(id), {});
    await using app = await testApp({ name: "hq", parts: { root: { confine } } });
    await app.store.put("a", 1);
    expect(asked).toEqual([]);
  });
});

describe("callsMax", () => {
  function heldHandler() {
    const releases: (() => void)[] = [];
    return { releases, slow: () => new Promise<void>((resolve) => releases.push(resolve)) };
  }

  test("further calls wait in order, and the library's calls pass them", async () => {
    const { releases, slow } = heldHandler();
    const { world, leeds } = await confinedTree({ requests: ["slow"], callsMax: 2 }, { requests: { slow } });
    const answered: number[] = [];
    for (const n of [1, 2, 3, 4]) void leeds.request("slow").then(() => answered.push(n));
    await world.settle(stores(leeds).put("leeds/a", 1));
    expect(releases).toHaveLength(2);
    while (answered.length < 4) {
      releases.shift()?.();
      await world.run(10);
    }
    expect(answered).toEqual([1, 2, 3, 4]);
  });

  test("a call that is cancelled or expires while it waits never starts, and a late handler keeps its place", async () => {
    const { releases, slow } = heldHandler();
    const { world, leeds } = await confinedTree({ requests: ["slow"], callsMax: 1 }, { requests: { slow } });
    const cancel = new AbortController();
    const calls = [{ timeoutMs: 100 }, { timeoutMs: 500 }, { signal: cancel.signal }].map((options) =>
      leeds.request("slow", null, options).catch(() => "failed"),
    );
    await world.run(200);
    cancel.abort();
    expect(await world.settle(Promise.all(calls))).toEqual(["failed", "failed", "failed"]);
    releases[0]?.();
    await world.run(100);
    expect(releases).toHaveLength(1);
    leeds.request("slow").catch(() => {});
    await world.until(() => releases.length === 2);
  });

  test("a call that waits is checked again when its turn comes", async () => {
    const { releases, slow } = heldHandler();
    const { world, leeds, grants } = await confinedTree({ requests: ["slow"], callsMax: 1 }, { requests: { slow } });
    void leeds.request("slow");
    const second = leeds.request("slow");
    await world.run(100);
    grants.delete("leeds");
    releases[0]?.();
    expect(await verdictOf(world, second)).toBe("FORBIDDEN");
  });
});

describe("pools", () => {
  test("a pool confines its members, and does not use its parent's function for them", async () => {
    const world = new World();
    const members = pool("plugins", { confine: (id) => ({ requests: id === "a" ? ["stock"] : [] }) });
    const confine = (id: string): Grant => ({ requests: id === "plugins" ? ["*"] : [] });
    const hq = world.node({ path: "hq", logger: "silent", children: [members], confine, requests: { stock } });
    const [a, b] = [world.node({ path: "hq.plugins.a" }), world.node({ path: "hq.plugins.b" })];
    await world.up(hq, a, b);
    expect(await world.settle(a.request("stock"))).toBe(12);
    expect(String(await world.failure(b.request("stock")))).toContain("requests in the option confine of hq.plugins");
  });

  test("a direct pool cannot confine", () => {
    expect(() => pool("plugins", { direct: true, confine: () => ({}) })).toThrow("direct must be false with confine");
  });

  test("a confined child calls a direct pool through the tree, without a rejection", async () => {
    const children = [pool("billing", { direct: true, membersMin: 1 })];
    const confine = (id: string) => (id === "billing" ? "trusted" : { calls: ["hq.billing"] });
    const world = new World();
    const { logger, warnings } = recorder();
    const hq = world.node({ path: "hq", logger, children, confine });
    const member = world.node({ path: "hq.billing.a", commands: { charge: () => "charged" } });
    const leeds = world.node({ path: "hq.leeds" });
    await world.up(hq, member, leeds);
    for (let n = 0; n < 5; n++) expect(await world.settle(leeds.call("hq.billing", "charge"))).toBe("charged");
    expect(warnings).toEqual([]);
  });
});

describe("another parent", () => {
  test.for([-3_600_000, 0, 3_600_000])(
    "whose clock is off by %i ms ends no confining root, and the child returns",
    async (skewMs) => {
      const fleet = new Fleet();
      const hq = fleet.node("hq", { confine: () => ({}) });
      const shop = fleet.node("hq.leeds", { commands: { ping: () => "pong" } });
      await fleet.run();
      const { epoch } = hq.status;
      const trial = fleet.node("hq", {}, { skewMs });
      fleet.cut([hq], [trial]);
      await fleet.run(20_000);
      fleet.host(trial).kill();
      await fleet.run(60_000);
      expect([hq.state, hq.status.epoch, shop.state]).toEqual(["SYNCHRONIZED", epoch, "SYNCHRONIZED"]);
      expect(await fleet.settle(hq.command("leeds", "ping"))).toBe("pong");
    },
  );

  test("two confining roots that meet come down to one, although each has children", async () => {
    const fleet = new Fleet();
    const older = [fleet.node("hq", { confine: () => ({}) }), fleet.node("hq.leeds")] as const;
    await fleet.run();
    const newer = [fleet.node("hq", { confine: () => ({}) }), fleet.node("hq.york")] as const;
    fleet.cut(older, newer);
    await fleet.run(30_000);
    await fleet.heal();
    await fleet.run(60_000);
    expect([older[0].health.live, newer[0].status.available]).toEqual([false, 3]);
  });
});
