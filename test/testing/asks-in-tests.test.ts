/** `testActor` gives asks stand-ins, and `testApp` runs them on its clock. */
import { expect, it } from "vitest";
import { type AnyEventObject, assign, createMachine, setup } from "xstate";
import { actorKind, liveKind } from "../../src/app.js";
import { ask, reply } from "../../src/index.js";
import { testActor, testApp } from "../../src/testing/index.js";

const HOUR = 3_600_000;

const counted = reply(({ event }: { event: AnyEventObject }) => event["replyTo"], 3);
const stock = actorKind("stock", createMachine({ on: { count: { actions: counted }, wait: { actions: () => {} } } }));

const orderAsking = (type: string) =>
  setup({ actors: { count: ask("stock") } }).createMachine({
    context: { result: null },
    initial: "asking",
    states: {
      asking: {
        invoke: {
          src: "count",
          input: { id: "s", create: {}, event: { type }, timeoutMs: HOUR },
          onDone: { target: "served", actions: assign({ result: ({ event }) => event.output }) },
          onError: {
            target: "failed",
            actions: assign({ result: ({ event }) => Reflect.get(event.error as object, "code") }),
          },
        },
      },
      served: {},
      failed: {},
    },
  });

it("gives a durable actor's ask the outcomes of its stand-in", async () => {
  const invocations = { count: [{ output: 3 }, { error: new Error("no") }] };
  const { unreached } = await testActor(actorKind("order", orderAsking("count")), { invocations });
  expect(unreached).toEqual([]);
});

it("lists a durable actor's reply to a sample in sent", async () => {
  const sent: unknown[] = [];
  await testActor(stock, {
    events: [{ type: "count", replyTo: "caller" }],
    check: (view) => void sent.push(...view.sent),
  });
  expect(sent).toContainEqual({ to: "caller", event: { type: "xstate.reply", answer: 3 } });
});

it.each(["durable", "live"])("answers and times out the asks of a %s actor on the test's clock", async (sort) => {
  const warnings: unknown[] = [];
  const warn = (_fields: object, text: string): void => void warnings.push(text);
  const logger = { debug() {}, info() {}, warn, error: warn };
  const durable = ["count", "wait"].map((type) => actorKind(`order-${type}`, orderAsking(type)));
  const live = ["count", "wait"].map((type) => liveKind(`cart-${type}`, orderAsking(type)));
  {
    await using app = await testApp({ name: "shop", logger, actors: [stock, ...durable] });
    if (sort === "durable") for (const kind of durable) await app.actors.of(kind).create("a");
    else for (const kind of live) await app.live.of(kind).start("a");
    const views = () =>
      sort === "durable"
        ? durable.map((kind) => app.actors.of(kind).get("a"))
        : live.map((kind) => app.live.of(kind).get("a"));
    const results = async () => (await Promise.all(views())).map((view) => view?.context.result);
    await app.pass(HOUR - 1_000);
    expect(await results()).toEqual([3, null]);
    await app.pass(2_000);
    expect(await results()).toEqual([3, "ASK_TIMED_OUT"]);
    expect(await app.actors.of(stock).ask("s", { type: "count" })).toBe(3);
  }
  expect(warnings).toEqual([]);
});
