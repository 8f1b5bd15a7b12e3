// A generated test of the venue, in virtual time. Run it with `npx tsx --test examples/feeds/venue.test.ts`.
import assert from "node:assert/strict";
import { test } from "node:test";
import { createNode } from "fractal-tree";
import { testNode } from "fractal-tree/testing";
import { type connection, venue } from "./venue.js";

const tick = { type: "tick", symbol: "ETH", price: 1 };
const fromExchange = [{ type: "opened" }, { type: "subscribed" }, { type: "closed" }, tick].map((event) => ({ event }));

await test("a venue follows its plan through every reconnect", async () => {
  const report = await testNode<typeof connection>((here) => createNode({ path: "md.a", ...here, ...venue("ws:") }), {
    documents: [["BTC", "ETH"], ["ETH"]].map((symbols) => ({ symbols, staleMs: 1_000 })),
    invocations: { socket: fromExchange },
    check(node, { view, event, document, children, invocations, sent, trouble }) {
      if (node.state !== "SYNCHRONIZED" || document === undefined) return;
      assert.deepEqual(children, document.symbols);
      if (view.value === "backingOff" || view.value.online !== "streaming") return assert.ok(trouble);
      assert.deepEqual(invocations.socket?.received.at(-1)?.symbols, document.symbols);
      if (event?.type === "tick") assert.deepEqual(sent, [{ to: "ETH", event: tick }]);
    },
  });
  assert.deepEqual([report.unreached, report.untaken, report.deadEnds], [[], [], []]);
});
