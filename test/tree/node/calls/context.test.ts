/** What a handler calls through its context follows from the call that it answers: deadline, cancellation, headers, hops. */
import { describe, expect, it, vi } from "vitest";
import type { Commands, HandlerContext, Node } from "../../../../src/index.js";
import { World } from "../kit.js";

async function pair(parent: Commands, child: Commands) {
  const world = new World();
  const shop = world.node({ path: "shop", children: [{ id: "eu" }], requests: parent, commands: parent });
  const eu = world.node({ path: "shop.eu", commands: child });
  await shop.start();
  await eu.start();
  await world.until(() => shop.state === "SYNCHRONIZED", "the tree is ready");
  return { world, shop, eu };
}

const never = (): Promise<never> => new Promise(() => {});

describe("calls through a handler's context", () => {
  it("carry headers and the correlation id, and name the handler's node as the caller", async () => {
    const seen: unknown[] = [];
    const note = (_: unknown, { meta, correlationId, caller }: HandlerContext) =>
      void seen.push({ meta, correlationId, caller });
    const { world, shop } = await pair(
      { note },
      { pass: (_: unknown, { request }: HandlerContext) => request("note", null, { meta: { step: "2" } }) },
    );
    const meta = { traceparent: "00-1", step: "1" };
    await world.settle(shop.command("eu", "pass", null, { meta, commandId: "order-7" }));
    expect(seen).toEqual([{ meta: { traceparent: "00-1", step: "2" }, correlationId: "order-7", caller: "shop.eu" }]);
  });

  it("end with the caller's deadline, whatever time they ask for", async () => {
    let left = 0;
    const wait = (_: unknown, { remainingMs }: HandlerContext) => {
      left = remainingMs();
      return never();
    };
    const { world, shop } = await pair(
      { wait },
      { pass: (_: unknown, { request }: HandlerContext) => request("wait", null, { timeoutMs: 60_000 }) },
    );
    const failure = await world.failure(shop.command("eu", "pass", null, { timeoutMs: 500 }));
    expect(failure).toMatchObject({ code: "DEADLINE_EXCEEDED" });
    expect(left).toBeLessThanOrEqual(500);
    expect(left).toBeGreaterThan(300);
  });

  it("are cancelled with the caller", async () => {
    const ended: string[] = [];
    const wait = (_: unknown, { signal }: HandlerContext) => {
      signal.addEventListener("abort", () => ended.push("parent's handler"));
      return never();
    };
    const { world, shop } = await pair(
      { wait },
      { pass: (_: unknown, { request }: HandlerContext) => request("wait") },
    );
    const controller = new AbortController();
    const call = shop.command("eu", "pass", null, { signal: controller.signal });
    await world.run(50);
    controller.abort();
    await world.failure(call);
    await world.until(() => ended.length === 1, "the handler two calls away was told");
    expect(shop.status.running).toBe(0);
  });

  it("do not begin after the caller's deadline, also if the handler has answered and goes on", async () => {
    const ran: string[] = [];
    const late: unknown[] = [];
    const note = (_: unknown, { path }: HandlerContext) => void ran.push(path);
    const { world, shop } = await pair(
      { note },
      {
        note,
        goOn: (_: unknown, { call, tryCommand }: HandlerContext) => {
          const begin = async (): Promise<void> => {
            for (const path of ["shop", "shop.eu"])
              late.push(await call(path, "note").catch((error: unknown) => error));
            late.push(await tryCommand("nobody", "note"));
          };
          world.clock.setTimeout(() => void begin(), 5_000);
        },
      },
    );
    await world.settle(shop.command("eu", "goOn", null, { timeoutMs: 1_000 }));
    await world.run(10_000);
    const refused = { message: expect.stringContaining("has passed") };
    expect(late).toMatchObject([refused, refused, { status: "notStarted" }]);
    expect(ran).toEqual([]);
  });

  it("end with a signal of their own, too, and leave nothing behind at it", async () => {
    const service = new AbortController();
    const listeners = vi.spyOn(service.signal, "addEventListener");
    const forgotten = vi.spyOn(service.signal, "removeEventListener");
    const any = vi.spyOn(AbortSignal, "any");
    const { signal } = service;
    const { world, shop } = await pair(
      { now: () => 1, never },
      {
        pass: async (name: string, { request, fanOut, command }: HandlerContext) => {
          await fanOut([], name, null, { signal }).outcomes;
          await command("no child", name, null, { signal }).catch(() => {});
          return request(name, null, { signal });
        },
      },
    );
    expect(await world.settle(shop.command("eu", "pass", "now"))).toBe(1);
    expect(listeners).toHaveBeenCalled();
    expect(forgotten).toHaveBeenCalledTimes(listeners.mock.calls.length);
    // On Node 20 it keeps 60 bytes for each call as long as the signal lives.
    expect(any).not.toHaveBeenCalled();
    const failure = world.failure(shop.command("eu", "pass", "never"));
    await world.run(100);
    service.abort(new Error("the service ends"));
    expect(await failure).toMatchObject({ message: expect.stringContaining("the service ends") });
    vi.restoreAllMocks();
  });

  it("two handlers that call each other by mistake end with the first caller's deadline, and leave none running", async () => {
    const { world, shop, eu } = await pair(
      { pong: (_: unknown, { command }: HandlerContext) => command("eu", "ping") },
      { ping: (_: unknown, { request }: HandlerContext) => request("pong") },
    );
    const failure = await world.failure(shop.command("eu", "ping", null, { timeoutMs: 1_000 }));
    expect(failure).toMatchObject({ handlerCode: "ft.LOOP", message: expect.stringContaining("raise hopsMax") });
    await world.run(100);
    expect([shop.status.running, eu.status.running]).toEqual([0, 0]);
  });

  it("are refused when they are a loop: as an outcome where outcomes are asked for", async () => {
    const count = vi.fn();
    const seen: unknown[] = [];
    const calls = async (_: unknown, { tryCommand, fanOut, command, request, call }: HandlerContext) => {
      seen.push(await tryCommand("eu", "count"));
      for (const targets of ["*", ["eu", "us"]] as const) seen.push(...(await fanOut(targets, "count").outcomes));
      const values = [command("eu", "count"), request("count"), call("shop.eu", "count"), call("shop", "count")];
      for (const value of values) seen.push(await value.catch((error: unknown) => ({ status: "notStarted", error })));
    };
    const world = new World();
    const start = (_: unknown, { call }: HandlerContext) => call("shop", "calls");
    const children = [{ id: "eu" }, { id: "us" }];
    const shop = world.node({ path: "shop", children, commands: { start, calls, count }, hopsMax: 1 });
    const [eu, us] = children.map(({ id }) => world.node({ path: `shop.${id}`, commands: { count } }));
    await world.up(shop, eu as Node, us as Node);
    await world.settle(shop.call("shop", "start"));
    expect(seen).toHaveLength(9);
    for (const each of seen) expect(each).toMatchObject({ status: "notStarted", error: { code: "LOOP" } });
    expect(count).not.toHaveBeenCalled();
  });

  it("a loop of slow handlers is over with the first caller's deadline, too", async () => {
    const slowly = async (go: () => Promise<unknown>): Promise<unknown> => {
      await new Promise((resolve) => world.clock.setTimeout(() => resolve(null), 100));
      return go();
    };
    const { world, shop, eu } = await pair(
      { pong: (_: unknown, { command }: HandlerContext) => slowly(() => command("eu", "ping")) },
      { ping: (_: unknown, { request }: HandlerContext) => slowly(() => request("pong")) },
    );
    expect(await world.failure(shop.command("eu", "ping", null, { timeoutMs: 1_000 }))).toMatchObject({
      code: "DEADLINE_EXCEEDED",
    });
    await world.run(500);
    expect([shop.status.running, eu.status.running]).toEqual([0, 0]);
  });
});
