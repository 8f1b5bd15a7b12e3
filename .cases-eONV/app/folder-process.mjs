// One run of a shop that keeps everything in a folder: it begins some work and is killed, or it finishes that work.
import { writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { actorKind, operation, startApp, stepType, task, workflow } from "fractal-tree/app";
import { payload } from "fractal-tree/workflows";
import { assign, createMachine } from "xstate";

const [folder, phase, killedAtMs] = process.argv.slice(2);
const startedAtMs = Date.now();
const report = (saw) => writeSync(1, `saw ${JSON.stringify(saw)}\n`);

const pay = assign({ cents: ({ context, event }) => context.cents + event.cents });
const states = {
  open: { on: { pay: { actions: pay }, close: "closing" } },
  closing: { after: { 3_000: "closed" } },
  closed: {},
};
const order = actorKind("order", createMachine({ context: { cents: 0 }, initial: "open", states }));
const [remind, sweep] = [task("remind", operation()), task("sweep", operation())];
const [reserve, ship] = [stepType("reserve", operation()), stepType("ship", operation())];
const shipping = workflow("shipping", operation())
  .step("reserve", reserve)
  .signal("packed", "packed", payload(), { dependencies: ["reserve"] })
  .step("ship", ship, ({ resultOf }) => ({ input: resultOf("reserve"), dependencies: ["packed"] }))
  .returns(({ resultOf }) => ({ parcel: resultOf("ship") }));

const ticks = [];
const app = await startApp({
  name: "shop",
  storage: `file:${folder}`,
  actors: [order],
  tasks: {
    ...remind.handler(({ input }) => ({ isEarly: Date.now() < input.dueAtMs })),
    ...sweep.handler(({ meta }) => void ticks.push(new Date(meta.scheduledAt).getTime())),
  },
  workflows: {
    definitions: [shipping],
    executors: {
      ...reserve.implement(() => `reserved in the ${phase} run`),
      ...ship.implement(({ input }) => `${input}, shipped in the ${phase} run`),
    },
  },
  schedules: { sweep: { everyMs: 500, missed: "all", task: sweep } },
});
const [orders, shipments] = [app.actors.of(order), app.workflows.of(shipping)];

if (phase === "first") {
  await orders.create("o-17");
  await orders.send("o-17", { type: "pay", cents: 500 }, { idempotencyKey: "payment-1" });
  await shipments.start({}, { id: "shipment-17" });
  while (ticks.length === 0 || (await shipments.get("shipment-17")).steps.reserve.status !== "completed")
    await sleep(25);
  const dueAtMs = Date.now() + 5_000;
  await Promise.all([
    app.tasks.create(remind, { dueAtMs }, { id: "remind-17", runAt: dueAtMs }),
    orders.send("o-17", { type: "close" }),
  ]);
  process.kill(process.pid, "SIGKILL");
}

const wait = { timeoutMs: 60_000 };
const { isDuplicate } = await orders.send("o-17", { type: "pay", cents: 500 }, { idempotencyKey: "payment-1" });
const { value, context } = await orders.until("o-17", "closed", wait);
const { isEarly } = await app.tasks.result("remind-17", wait);
await shipments.signal("shipment-17", "packed");
const { output } = await shipments.result("shipment-17", wait);
while (!ticks.some((atMs) => atMs > startedAtMs)) await sleep(25);
const hasMissedTick = () => ticks.some((atMs) => atMs > Number(killedAtMs) && atMs < startedAtMs);
for (let tries = 0; tries < 400 && !hasMissedTick(); tries++) await sleep(25);
await app.stop();
report({ value, cents: context.cents, isDuplicate, isEarly, parcel: output.parcel, hasMissedTick: hasMissedTick() });
process.exit(0);
