// A generated test of a connection's machine. Run it with `npx tsx --test examples/console/generated.test.ts`.
import assert from "node:assert/strict";
import { test } from "node:test";
import { createNode } from "fractal-tree";
import { type Here, testNode } from "fractal-tree/testing";
import { type Frame, machine } from "./session.js";

let frames: Frame[] = [];

function createSession(here: Here) {
  frames = [];
  const client = { send: async (frame: Frame) => void frames.push(frame) };
  return createNode({ path: "console.session", machine, input: { client }, ...here });
}

await test("the stream is open only while the client thinks so, and the client learns how it has ended", async () => {
  const { unreached, deadEnds } = await testNode<typeof machine>(createSession, {
    events: [{ type: "start" }, { type: "stop" }],
    // The stand-in for the stream: it ends, fails, or stays open.
    invocations: { output: [{ output: undefined }, { error: new Error("the worker is lost") }] },
    check(_node, { invocations, event, outcome, hasStopped }) {
      if (hasStopped) return;
      const last = frames.at(-1);
      const status = last !== undefined && "status" in last ? last.status : null;
      assert.equal("output" in invocations, status === "started");
      if (event?.type === "stop") assert.notEqual(status, "started");
      if (outcome) assert.equal(status, outcome.error ? "failed" : "finished");
    },
  });
  assert.deepEqual([unreached, deadEnds], [[], []]);
});
