// Under testApp a singleton machine gets its token, its timers move, and a crash restarts it. Options that contradict a singleton are refused.
import { machineAt } from "fractal-tree";
import { testApp } from "fractal-tree/testing";
import { assign, createMachine } from "xstate";
import { verdict, within } from "./kit.js";
import { logger } from "./replicas.js";

const HOUR = 3_600_000;
const machine = createMachine({
  context: ({ input }: any) => ({ token: input.token, polls: 0 }),
  on: {
    garbage: {
      actions: () => {
        throw new Error("a bad frame");
      },
    },
  },
  initial: "waiting",
  states: {
    waiting: {
      after: {
        [HOUR]: { target: "waiting", reenter: true, actions: assign({ polls: ({ context }) => context.polls + 1 }) },
      },
    },
  },
});
const child = { id: "feed", machine, singleton: true, input: ({ token }: { token: number }) => ({ token }) } as const;
const app = await testApp({ name: "shop", logger, children: [child] });
const feed = machineAt<typeof machine>(app.node, "shop.feed");

await app.pass(24.5 * HOUR);
const before = (await feed.get()).context;
await feed.send({ type: "garbage" }).catch(() => {});
await app.pass(2.5 * HOUR);
const after = (await feed.get()).context;
const typo = await within(
  10_000,
  app.node.call("shop.fead", "poll").catch((error) => error.code),
);
await app.stop();

const refusals: string[] = [];
for (const options of [
  { children: [{ ...child, critical: true }] },
  { children: [{ ...child, restart: "temporary" }] },
  { children: [child], parts: { node: { supervision: { strategy: "one_for_all" } } } },
])
  refusals.push(
    await testApp({ name: "shop", logger, ...(options as object) }).then(
      () => "accepted",
      (error) => error.name,
    ),
  );

const hasRun = before.polls === 24 && after.polls === 2 && before.token > 0 && after.token === before.token;
verdict(hasRun && typo === "UNKNOWN_CHILD" && refusals.every((name) => name === "InvalidOptionError"), {
  before,
  after,
  typo,
  refusals,
});
