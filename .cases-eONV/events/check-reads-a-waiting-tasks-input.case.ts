// The check before a deploy reports an actor whose waiting task has an input that the task's new schema rejects.
import { postgresActors } from "fractal-tree/actors";
import { actorKind, fromTask, operation, startApp, task } from "fractal-tree/app";
import { setup } from "xstate";
import { z } from "zod";
import { verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

function orderKind(version: string, schema: z.ZodType<any>, input: object) {
  const charge = task("charge", operation({ input: schema, output: z.void() }));
  const machine = setup({ actors: { charge: fromTask(charge, { delayMs: 86_400_000 }) } }).createMachine({
    id: "order",
    version,
    initial: "charging",
    states: {
      charging: { invoke: { id: "charge", src: "charge", input, onDone: "paid", onError: "cancelled" } },
      paid: {},
      cancelled: {},
    },
  });
  return actorKind("order", machine);
}
const before = orderKind("1", z.object({ cents: z.number() }), { cents: 900 });
const after = orderKind("2", z.object({ cents: z.number(), currency: z.string() }), { cents: 900, currency: "EUR" });

const { connectionString } = await postgresServer();
const running = await startApp({ name: "shop", storage: connectionString, actors: [before] });
await running.actors.of(before).create("o-1");

const checker = await startApp({ name: "check", storage: "memory" });
const { ok, kinds } = await checker.actors.check([after], { state: postgresActors({ connectionString }) });
verdict(!ok || kinds[0]!.warnings.length > 0, { ok, warnings: kinds[0]!.warnings });
