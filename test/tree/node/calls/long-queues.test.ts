/** An urgent or nested call costs the same behind a long queue as behind a short one. */
import { expect, test, vi } from "vitest";
import type { CallContent } from "../../../../src/tree/calls/call-entry.js";
import { CallTable } from "../../../../src/tree/calls/call-table.js";
import { HandlerQueue } from "../../../../src/tree/node/handlers/handler-queue.js";
import { forever, World } from "../kit.js";

test("an urgent call takes its place in a link's queue without a look at the calls that wait", () => {
  const transmitted: string[] = [];
  const calls = new CallTable({
    clock: new World().clock,
    hasHadOthers: false,
    takesUrgent: false,
    queueMax: 1_000,
    absence: "",
    firstCredit: 0,
    isFull: false,
    transmit: ({ id }) => transmitted.push(id),
    transmitCancel: () => {},
    lostToBacklog: () => {},
  });
  const looked = new Set<string>();
  const submit = (id: string, urgent: boolean): void => {
    const input = new Uint8Array();
    const said = { name: "x", input, minSyncVersion: 0, meta: null, origin: null, idempotent: false };
    const content: CallContent = { ...said, urgent, deadlineAtMs: 1e6 };
    calls.submit({
      id,
      target: "",
      sink: { progress: () => {}, settle: () => {} },
      get content() {
        looked.add(id);
        return content;
      },
    });
  };
  calls.opened({ sameExecutor: true });
  submit("plain", false);
  submit("renew", true);
  looked.clear();
  submit("release", true);
  expect([...looked]).toEqual(["release"]);
  calls.grant(3);
  expect(transmitted).toEqual(["renew", "release", "plain"]);
});

test("a handler's queue starts a waiting urgent call without a pass over the others", async () => {
  async function clockReads(queued: number): Promise<number> {
    const world = new World();
    const ends: (() => void)[] = [];
    const commands = { hang: forever, renew: () => new Promise<void>((resolve) => void ends.push(resolve)) };
    const shop = world.node({ path: "shop", commands, concurrency: 1 });
    await world.up(shop);
    for (let count = 0; count <= queued; count++) shop.call("shop", "hang").catch(() => {});
    for (let count = 0; count < 65; count++) shop.call("shop", "renew", null, { urgent: true }).catch(() => {});
    await world.run(1);
    expect(ends).toHaveLength(64);
    const now = vi.spyOn(world.processOf(shop).clock, "now");
    ends[0]?.();
    await world.until(() => ends.length === 65);
    return now.mock.calls.length;
  }
  expect(await clockReads(500)).toBe(await clockReads(5));
});

test("nested calls find their queue without a pass over it for each", async () => {
  const world = new World();
  const shop = world.node({
    path: "shop",
    commands: {
      hang: forever,
      outer: (_: unknown, context) => Promise.all([1, 2, 3].map(() => context.call("shop", "hang"))),
    },
  });
  await world.up(shop);
  const passes = vi.spyOn(HandlerQueue.prototype, "values");
  for (let count = 0; count < 256; count++) shop.call("shop", "outer").catch(() => {});
  await world.run(1);
  expect(passes).toHaveBeenCalledOnce();
  passes.mockRestore();
});
