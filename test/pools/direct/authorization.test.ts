/** No `authorize` rule is bypassed by a direct route. */
import { expect, it } from "vitest";
import { nodeOperations, type PassingCall } from "../../../src/index.js";
import { DirectStage, tally } from "./kit.js";

const noRefunds = ({ name }: PassingCall): boolean => name !== "refund";

it("keeps calls on the tree while a rule has no authorizeCacheMs, and both ends say why", async () => {
  const stage = new DirectStage({}, { authorize: () => true });
  const { gateway } = await stage.open(["a"]);
  expect(await stage.calls(gateway, 2)).toEqual(["a", "a"]);
  expect(tally(stage.routes)).toEqual({ authorizeNotCached: 2 });
  const about = { target: "shop.orders", name: "work", reason: "authorizeNotCached" };
  expect(stage.log.lines.filter(({ event }) => event === "route.refused")).toMatchObject([about]);
  expect(stage.callerLog.lines.filter(({ reason }) => reason === about.reason)).toMatchObject([
    { event: "route.fallback", ...about },
  ]);
  const { routeRefusals } = await stage.settle(gateway.call("shop", nodeOperations.detail, undefined));
  expect(routeRefusals).toMatchObject([{ ...about, caller: gateway.path }]);
});

it("asks the rule about the operation, once per ticket", async () => {
  const asked: PassingCall[] = [];
  const stage = new DirectStage({}, { authorize: (call) => asked.push(call) > 0, authorizeCacheMs: 60_000 });
  const { gateway } = await stage.open(["a"]);
  await stage.calls(gateway, 5);
  const call = { caller: gateway.path, path: "shop.orders", name: "work" };
  expect(asked).toEqual([call, call]);
});

it("gives no ticket for a denied operation, however it is asked for", async () => {
  const stage = new DirectStage({}, { authorize: noRefunds, authorizeCacheMs: 60_000 });
  const { gateway } = await stage.open(["a"], { commands: { refund: () => "refunded" } });
  expect(await stage.settle(stage.call(gateway, 0, {}, "refund"))).toBe("notStarted FORBIDDEN");
  const meta = { "route-for": "refund" };
  expect(await stage.settle(stage.call(gateway, 0, { meta }, "ft.pool.route"))).toBe("notStarted FORBIDDEN");
  expect(await stage.settle(stage.call(gateway, 0, {}, "ft.pool.route"))).toBe("notStarted INVALID_INPUT");
  expect(await stage.failure(gateway.request("ft.pool.route", null, { meta }))).toMatchObject({
    code: "UNKNOWN_COMMAND",
  });
});

it("gives no ticket for the package's own operations", async () => {
  const stage = new DirectStage();
  const { gateway } = await stage.open(["a"]);
  expect(
    await stage.settle(stage.call(gateway, 0, { meta: { "route-for": "ft.node.drain" } }, "ft.pool.route")),
  ).toBeNull();
});

it("withdraws a permission within the least authorizeCacheMs on the way, even without the root", async () => {
  const stage = new DirectStage({}, { authorize: () => true, authorizeCacheMs: 30_000 });
  const branch = stage.node({ path: "shop.eu", authorize: () => true, authorizeCacheMs: 3_000 });
  const caller = stage.node({ path: "shop.eu.web", telemetry: stage.telemetry });
  await stage.join("a");
  await stage.up(branch, caller);
  await stage.warmUp(caller);
  stage.processOf(stage.shop).stop();
  await stage.run(2_800);
  expect(await stage.calls(caller, 1)).toEqual(["a"]);
  await stage.run(200);
  await stage.calls(caller, 1, { timeoutMs: 100 });
  expect([stage.routes, stage.runs]).toEqual([["direct", "noTicket"], ["a"]]);
});

it("stops direct calls at the first renewal that is denied", async () => {
  let isAllowed = true;
  const stage = new DirectStage({}, { authorize: () => isAllowed, authorizeCacheMs: 3_000 });
  const { gateway } = await stage.open(["a"]);
  isAllowed = false;
  await stage.run(1_100);
  expect(await stage.calls(gateway, 1)).toEqual(["notStarted FORBIDDEN"]);
});

it("asks the member's own rule about every call", async () => {
  let isAllowed = true;
  const stage = new DirectStage();
  const { gateway } = await stage.open(["a"], { authorize: () => isAllowed });
  isAllowed = false;
  expect(await stage.calls(gateway, 1)).toEqual(["notStarted FORBIDDEN"]);
  expect([stage.routes, stage.runs]).toEqual([["direct"], []]);
});
