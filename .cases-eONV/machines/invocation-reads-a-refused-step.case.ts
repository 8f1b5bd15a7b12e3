// An invocation that reads its parent's snapshot sees what was committed, and never the values of an event that was refused.
import { createNode, memoryTransport } from "fractal-tree";
import { actorKind, actors } from "fractal-tree/actors";
import { type AnyActorRef, assign, fromCallback, sendTo, setup } from "xstate";
import { sleep, verdict } from "./kit.js";

const seen: number[] = [];
const machine = setup({
  actors: {
    reporter: fromCallback<{ type: "report" }, { parent: AnyActorRef }>(({ input, receive }) => {
      receive(() => seen.push(input.parent.getSnapshot().context.cents));
    }),
  },
}).createMachine({
  context: { cents: 0, remark: "" },
  invoke: { id: "reporter", src: "reporter", input: ({ self }) => ({ parent: self }) },
  on: {
    pay: { actions: assign(({ context, event }) => ({ cents: context.cents + event.cents, remark: event.remark })) },
    report: { actions: sendTo("reporter", { type: "report" }) },
  },
});
const account = actorKind("account", machine, { maxSnapshotBytes: 4_096 });
const node = createNode({ path: "shop", transport: memoryTransport() });
await node.start();
await actors(node).host([account]);
const accounts = actors(node).of(account);
await accounts.create("a-1");

const tooLarge = { type: "pay", cents: 9_000, remark: "x".repeat(10_000) };
const refusal = await accounts.send("a-1", tooLarge).then(
  () => "accepted",
  (error) => error.code,
);
await accounts.send("a-1", { type: "pay", cents: 5, remark: "" });
const { context } = await accounts.send("a-1", { type: "report" });
for (let tries = 0; seen.length === 0 && tries < 200; tries++) await sleep(50);
verdict(context.cents === 5 && seen.at(-1) === 5, { refusal, stored: context.cents, seen });
