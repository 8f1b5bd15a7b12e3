/** `tasks.delete`, as an application calls it. */
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { actorKind, type App, fromTask, operation, startApp, task } from "../../src/app.js";
import { tasks } from "../../src/services.js";
import { workflows, workSteps } from "../../src/workflows.js";
import { Cluster } from "../actors/cluster/kit.js";
import { eventually } from "../support/eventually.js";
import { recorder } from "./shop.js";

const email = task("email", operation<string, string>(), { retry: { maxAttempts: 1 } });
const machine = createMachine({ invoke: { src: fromTask(email), input: "bounce" } });
const asker = actorKind("asker", machine, { retry: { maxAttempts: 1 } });

function startMailer(limits = {}): Promise<App> {
  const handlers = email.handler(({ input }) => {
    if (input === "bounce") throw new Error("no such mailbox");
    return `sent to ${input}`;
  });
  const { logger } = recorder();
  const parts = { services: { tasks: limits } };
  return startApp({ name: "mail", storage: "memory", actors: [asker], tasks: handlers, parts, logger });
}

it("deletes an ended task once, frees its id and key, and notes who did it", async () => {
  await using app = await startMailer();
  const names = { id: "hello", idempotencyKey: "key" };
  await (
    await app.tasks.create(email, "ada", names)
  ).result;
  expect(await app.tasks.delete("hello", { by: "support", reason: "erasure" })).toBe(true);
  expect([await app.tasks.get("hello"), await app.tasks.delete("hello")]).toEqual([null, false]);
  expect(await (await app.tasks.create(email, "bo", names)).result).toBe("sent to bo");
  const entries = [];
  for await (const entry of app.tasks.trail({ what: "task.deleted" })) entries.push(entry);
  expect(entries).toMatchObject([
    { task: "hello", message: expect.stringMatching(/^support .* deleted it: erasure$/) },
  ]);
});

it("deletes a dead task that has moved to the archive", async () => {
  await using app = await startMailer({ endedMax: 1 });
  const dead = await app.tasks.create(email, "bounce", { idempotencyKey: "key" });
  await expect(dead.result).rejects.toThrow("no such mailbox");
  await (
    await app.tasks.create(email, "ada")
  ).result;
  expect(await app.tasks.delete(dead.id)).toBe(true);
  expect(await app.tasks.list({ state: "dead" })).toEqual([]);
  expect((await app.tasks.create(email, "bo", { idempotencyKey: "key" })).isNew).toBe(true);
});

it("rejects a task that has not ended, and gives its successor its own result", async () => {
  await using app = await startMailer();
  const first = await app.tasks.create(email, "ada", { id: "later", delayMs: 3_600_000 });
  await expect(app.tasks.delete("later")).rejects.toMatchObject({ reason: "NOT_ENDED", message: /cancel it first/ });
  const calls = [app.tasks.cancel("later"), app.tasks.delete("later")];
  await Promise.resolve();
  const second = await app.tasks.create({ type: "email", input: "bo", id: "later", delayMs: 20 });
  expect([...(await Promise.all(calls)), await second.result]).toEqual(["cancelled", true, "sent to bo"]);
  await expect(first.result).rejects.toThrow("cancelled");
});

it("rejects a task that an actor waits for, until the actor is deleted", async () => {
  await using app = await startMailer();
  const askers = app.actors.of(asker);
  await askers.create("a");
  await eventually(async () => expect((await askers.get("a"))?.status).toBe("paused"));
  const id = (await app.tasks.list({ state: "dead" }))[0]?.id ?? "";
  await expect(app.tasks.delete(id)).rejects.toThrow(/the actor asker a still waits/);
  await askers.delete("a");
  expect(await eventually(() => app.tasks.delete(id))).toBe(true);
});

it("rejects the ended task of a step until its run has stored the result", async () => {
  const cluster = new Cluster();
  const node = cluster.node("a");
  await cluster.settle(node.until("SYNCHRONIZED"));
  const queue = tasks(node);
  await cluster.settle(workSteps(node, { pay: () => "paid" }));
  await cluster.settle(queue.pause("step:pay"));
  const first = workflows(node, {});
  await cluster.settle(first.start([{ id: "pay", needs: [] }], { id: "order" }));
  await cluster.world.run(100);
  await cluster.settle(first.close());
  const observer = workflows(node, { runsMax: 0 });
  await cluster.settle(queue.resume("step:pay"));
  await cluster.world.run(100);
  const id = (await cluster.settle(queue.list({ state: "completed" })))[0]?.id ?? "";
  await expect(cluster.settle(queue.delete(id))).rejects.toThrow(/a step of the run order still waits/);
  await cluster.settle(observer.close());
  await cluster.settle(workflows(node, {}).result("order"));
  expect(await cluster.settle(queue.delete(id))).toBe(true);
});
