/** A `Map` or `Set` in the context of a machine node or a live actor, as the inspector gets it. */
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { createMachine } from "xstate";
import { liveKind, startApp } from "../../src/app.js";
import { Inspection } from "../../src/operations/dashboard/inspector/inspection.js";
import type { PayloadPolicy } from "../../src/operations/observe/payloads.js";
import { PATIENTLY } from "../support/patience.js";

describe.each(["node", "live actor"])("the context of a %s", (kind) => {
  async function shown(context: object, payloads: PayloadPolicy, revealPayloads = true): Promise<unknown> {
    const machine = createMachine({ context, initial: "seated", states: { seated: {} } });
    const parts = { node: { revealPayloads } };
    await using app = await startApp({ name: "shop", storage: "memory", logger: "silent", parts });
    if (kind === "node") await app.node.startChild({ id: "table", machine });
    else await app.live.of(liveKind("table", machine)).start("t1");
    const inspection = new Inspection(app.node, { path: "shop", actorsMax: 20, heartbeats: false, payloads });
    onTestFinished(() => inspection.close());
    const seated = await vi.waitUntil(async () => {
      const { events } = await inspection.round();
      const snapshots = events.flatMap((event) => ("snapshot" in event ? [event.snapshot] : []));
      return (snapshots as { value?: unknown; context?: object }[]).findLast(({ value }) => value === "seated");
    }, PATIENTLY);
    return seated.context;
  }

  test("shows its collections, without hidden fields and secrets", async () => {
    const context = {
      guests: new Map([["ann", { dishes: new Set(["soup"]), card: new Map([["pin", 1234]]) }]]),
      mixed: new Map<unknown, unknown>([
        [7, "seven"],
        ["pin", 1234],
      ]),
      pools: new Map([["postgres://shop:hunter2@db/shop", 3]]),
    };
    expect(await shown(context, { hide: ["pin"] })).toEqual({
      guests: { ann: { dishes: ["soup"], card: { pin: "[hidden]" } } },
      mixed: [[7, "seven"], { pin: "[hidden]" }],
      pools: [["postgres://***@db/shop", 3]],
    });
  });

  test("is withheld unless both the node and the inspector allow payloads", async () => {
    const context = { dishes: new Set(["soup"]) };
    expect(await shown(context, false)).toBeUndefined();
    expect(await shown(context, true, false)).toBeUndefined();
  });

  test("is left out if a collection is too large or contains itself", async () => {
    const cycle = new Set<unknown>();
    cycle.add(cycle);
    expect(await shown({ cycle }, true)).toBeUndefined();
    expect(await shown({ seats: new Set(Array.from({ length: 20_000 }).keys()) }, true)).toBeUndefined();
  });
});
