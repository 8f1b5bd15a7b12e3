/** Dates, bytes and bigints in a run, a named definition, a schedule, an actor's run and a queued signal. */
import assert from "node:assert/strict";
import { assign, createMachine } from "xstate";
import type { Release } from "../entry-points.js";
import { until, WAIT } from "../expectations.js";
import { onAppStorages, startShop } from "./stored-app.js";

export const ROW = {
  at: new Date(1_700_000_000_123),
  pdf: new Uint8Array([0, 255]),
  ids: [1, -(2n ** 63n)],
  data: { id: "1", $types: { id: "bigint" } },
};
type Row = typeof ROW;

const OUTPUT = { rows: [ROW, ROW, ROW] };

function start(api: Release, storage: string) {
  const echo = api.stepType("echo", api.operation<Row, Row>());
  const order = api
    .workflow("order", api.operation<{ row: Row }, typeof OUTPUT>())
    .step("echo", echo, { input: ROW })
    .signal("paid", "paid", api.payload<Row>(), { dependencies: ["echo"] })
    .returns(({ variable, resultOf }) => ({ rows: [variable("row"), resultOf("echo"), resultOf("paid")] }));
  const onDone = { target: "done", actions: assign(({ event }) => event["output"] as object) };
  const machine = createMachine({
    initial: "ordering",
    states: { ordering: { invoke: { src: api.fromWorkflow(order), input: { row: ROW }, onDone } }, done: {} },
  } as never);
  return startShop(api, storage, {
    actors: [api.actorKind("cart", machine)],
    workflows: { definitions: [order], executors: echo.implement(({ input }) => input) },
    schedules: { yearly: { everyMs: 365 * 86_400_000, workflow: order, variables: { row: ROW } } },
  });
}

async function write(api: Release, storage: string): Promise<void> {
  await using app = await start(api, storage);
  await app.actors.of("cart").create("c-1");
  await app.workflows.start("order", { id: "waiting", variables: { row: ROW } });
  await until(async () => (await app.workflows.list({ waitsFor: "signal:paid" })).length === 2);
  await app.stop();
  if (storage.startsWith("file:")) return;

  await using client = await api.connectApp({ name: "shop", storage });
  await client.workflows.start("order", { id: "queued", variables: { row: ROW } });
  await client.workflows.signal("queued", "paid", ROW);
}

async function check(api: Release, storage: string): Promise<void> {
  await using app = await start(api, storage);
  const flows = app.workflows;
  if (!storage.startsWith("file:")) assert.deepEqual((await flows.result("queued", WAIT)).output, OUTPUT);
  await app.schedules.runNow("yearly");
  await flows.start({ name: "order", version: 1 }, { variables: { row: ROW } });
  await until(async () => (await flows.list({ waitsFor: "signal:paid" })).length === 4);
  for (const { id } of await flows.list({ waitsFor: "signal:paid" })) {
    await flows.signal(id, "paid", ROW);
    assert.deepEqual((await flows.result(id, WAIT)).output, OUTPUT);
  }
  const cart = await app.actors.of("cart").until("c-1", "done");
  assert.deepEqual(cart.context, OUTPUT);
}

/** The keys name the archives in frozen-typed-values. */
export const TYPED_VALUE_FORMATS = onAppStorages({ write, check });
