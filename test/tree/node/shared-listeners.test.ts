/**
 * Many who wait for one signal are one listener at it: Node warned of a leak from the eleventh call or node on, and users
 * looked for it in their own code.
 */
import { getEventListeners } from "node:events";
import { describe, expect, it } from "vitest";
import { type Node, stopOnSignals } from "../../../src/index.js";
import { onAbort } from "../../../src/base/shared-listeners.js";
import { forever, pair, World } from "./kit.js";
import { SPARE_SIGNAL } from "../../support/platform.js";

const MANY = Array.from({ length: 20 }, (_, place) => place);

type Wait = (shop: Node, signal: AbortSignal) => Promise<unknown>;

const WAITS: readonly (readonly [what: string, wait: Wait])[] = [
  ["commands", (shop, signal) => shop.command("a", "wait", null, { signal })],
  ["outcomes", (shop, signal) => shop.tryCommand("a", "wait", null, { signal })],
  ["fan-outs", (shop, signal) => shop.fanOut("*", "wait", null, { signal }).outcomes],
  ["waits for a state", (shop, signal) => shop.until("FAILED", { signal })],
  ["streams of events", (shop, signal) => shop.events("state.changed", { signal }).next()],
  ["watches", (shop, signal) => shop.watch("shop.a", { signal }).ended],
];

describe("an AbortSignal", () => {
  it("calls back in order, except the callbacks that were forgotten before or during the abort", () => {
    const abort = new AbortController();
    const called: number[] = [];
    const forgets = [0, 1, 2, 3, 4, 5, 6].map((place) =>
      onAbort(abort.signal, () => {
        called.push(place);
        if (place === 1) for (const other of [1, 2]) forgets[other]?.();
      }),
    );
    for (const place of [0, 4, 6, 4]) forgets[place]?.();
    onAbort(abort.signal, () => called.push(7));
    abort.abort();
    expect(called).toEqual([1, 3, 5, 7]);
  });

  it.each(WAITS)("has one listener for many %s, and none when they are over", async (_, wait) => {
    const world = new World();
    const { shop } = await pair(world, { wait: forever });
    const abort = new AbortController();
    const waits = MANY.map(() => wait(shop, abort.signal));
    expect(getEventListeners(abort.signal, "abort")).toHaveLength(1);
    abort.abort(new Error("enough"));
    expect(getEventListeners(abort.signal, "abort")).toHaveLength(0);
    const ends = await world.settle(Promise.allSettled(waits));
    expect(new Set(ends.map(({ status }) => status)).size).toBe(1);
  });

  it("keeps no listener of calls that ended before it aborts", async () => {
    const world = new World();
    const { shop } = await pair(world, { greet: () => "hello" });
    const { signal } = new AbortController();
    await world.settle(Promise.all(MANY.map(() => shop.command("a", "greet", null, { signal }))));
    expect(getEventListeners(signal, "abort")).toHaveLength(0);
  });

  it("may be one of another realm, such as jsdom's", async () => {
    const world = new World();
    const { shop } = await pair(world, { wait: forever });
    const foreign = Object.assign(new EventTarget(), { aborted: false, reason: new Error("enough") });
    const signal = foreign as unknown as AbortSignal;
    const waits = WAITS.map(([, wait]) => wait(shop, signal));
    foreign.aborted = true;
    foreign.dispatchEvent(new Event("abort"));
    await world.settle(Promise.allSettled(waits));
    await expect(shop.until("FAILED", { signal: {} as never })).rejects.toMatchObject({ option: "signal" });
  });

  it("calls back each who has not been forgotten, also if one forgets another meanwhile", () => {
    const abort = new AbortController();
    const called: string[] = [];
    const forgetters = ["a", "b", "c"].map((name) => onAbort(abort.signal, () => note(name)));
    const note = (name: string): void => {
      called.push(name);
      if (name === "a") forgetters[1]?.();
    };
    abort.abort();
    expect(called).toEqual(["a", "c"]);
  });
});

describe("the process", () => {
  it("has one listener for many nodes that end at a signal, and all of them end", async () => {
    const world = new World();
    const nodes = MANY.map((place) => world.node({ path: `n${place}` }));
    await world.up(...nodes);
    const before = process.listenerCount(SPARE_SIGNAL);
    for (const node of nodes) stopOnSignals(node, { signals: [SPARE_SIGNAL] });
    expect(process.listenerCount(SPARE_SIGNAL)).toBe(before + 1);
    process.emit(SPARE_SIGNAL, SPARE_SIGNAL);
    expect(new Set(await world.settle(Promise.all(nodes.map(({ ended }) => ended))))).toEqual(new Set(["stopped"]));
    await expect.poll(() => process.listenerCount(SPARE_SIGNAL)).toBe(before);
  });
});
