// A generated test of all three levels, in virtual time. Run it with `npx tsx --test examples/feeds/tree.test.ts`.
import assert from "node:assert/strict";
import { test } from "node:test";
import { createNode } from "fractal-tree";
import { type Here, testNode } from "fractal-tree/testing";
import { desk, deskOptions } from "./desk.js";
import { venue } from "./venue.js";

const wanted = { venue: "a", symbol: "ETH" };
const tick = { type: "tick", symbol: "ETH", price: 1 };
const fromExchange = [{ type: "opened" }, { type: "subscribed" }, { type: "closed" }, tick].map((event) => ({ event }));

const children = [{ id: "a", ...venue("ws:") }];
const createDesk = (here: Here) =>
  createNode({ path: "md", ...here, machine: desk, machineOptions: deskOptions, children });

await test("a wanted symbol has a quote, also after a crash at any level", async () => {
  const report = await testNode<typeof desk>(createDesk, {
    subtree: true,
    events: [
      { type: "add", wanted },
      { type: "remove", wanted },
    ],
    invocations: { socket: fromExchange },
    check(node, { view, views, outcome }) {
      if (node.state !== "SYNCHRONIZED") return;
      const quote = views["md.a.ETH"];
      assert.equal(quote !== undefined, view.context.wanted.length > 0);
      const isStreaming = views["md.a"]?.value.online === "streaming";
      if (quote && isStreaming && outcome?.event?.type === "tick") assert.equal(quote.value, "live");
    },
  });
  assert.deepEqual([report.unreached, report.untaken, report.deadEnds, report.unknownTargets], [[], [], [], []]);
});
