/** `check` reads the inputs of the tasks and runs that actors wait for. */
import { expect, it } from "vitest";
import { setup } from "xstate";
import { z } from "zod";
import { actorKind, logActors } from "../../../src/actors.js";
import { fromTask, fromWorkflow, operation, startApp, task, workflow } from "../../../src/app.js";
import { memoryLog } from "../../../src/log/memory-log.js";

const OLD = z.object({ cents: z.number(), at: z.date() });
const NEW = OLD.extend({ currency: z.string() });
const DAY_MS = 86_400_000;

/** The work is invoked by a child machine. */
function kindOf(src: "task" | "run", version: string, input: z.ZodType<object, object>) {
  const signature = operation({ input, output: z.void() });
  const actors = {
    task: fromTask(task("charge", signature), { delayMs: DAY_MS }),
    run: fromWorkflow(workflow("charge", signature).sleep("wait", DAY_MS).build()),
  };
  const paying = setup({ actors }).createMachine({ invoke: { id: "work", src, input: { cents: 9, at: new Date(0) } } });
  return actorKind(
    "order",
    setup({ actors: { paying } }).createMachine({ version, invoke: { id: "child", src: "paying" } }),
  );
}

async function check(src: "task" | "run", schema: z.ZodType<object, object>) {
  const before = kindOf(src, "1", OLD);
  await using state = logActors(memoryLog(), { shards: 1 });
  await using app = await startApp({ name: "shop", storage: "memory", workflows: {} });
  await app.actors.host([before], { state });
  await app.actors.of(before).create("o-1");
  return (await app.actors.check([kindOf(src, "2", schema)], { state })).kinds[0];
}

it("passes an input that the new schema accepts", async () => {
  expect(await check("task", OLD.extend({ currency: z.string().optional() }))).toMatchObject({
    ok: true,
    warnings: [],
  });
});

it.each([
  ["synchronous", NEW],
  ["asynchronous", OLD.refine(async () => false, "currency is missing")],
])("fails for a task whose input a %s schema rejects", async (_, schema) => {
  const reason = expect.stringMatching(/the input of the task charge.*currency/) as string;
  expect(await check("task", schema)).toMatchObject({ ok: false, problems: [{ id: "o-1", reason }] });
});

it("warns of a run whose input the new schema rejects", async () => {
  const reason = expect.stringMatching(/the input of the workflow charge.*currency/) as string;
  expect(await check("run", NEW)).toMatchObject({ ok: true, warnings: [{ id: "o-1", reason }] });
});
