/** Logins that begin to fail after the start are an outage: work waits, and uses no attempt. */
import { EventEmitter, once } from "node:events";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { createMachine, fromPromise } from "xstate";
import { actorKind, startApp, type TaskContext } from "../../../src/app.js";
import { createNode, memoryTransport } from "../../../src/index.js";
import { partsOf } from "../../../src/tasks/backlog/table.js";
import { postgresBacklog } from "../../../src/tasks/backlog/postgres-backlog.js";
import { postgresState, type StepContext, workflows } from "../../../src/workflows.js";
import { recorder } from "../../app/shop.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { IS_WHOLE } from "../../support/sample.js";
import { managedServer } from "./server.js";

const valid = (): string => "first";

const FAILURES = [
  ["a rejected password", (): string => "expired", "password authentication failed"],
  ["a failing password function", (): Promise<string> => Promise.reject(new Error("no token")), "no token"],
] as const;

describe.each(FAILURES)("%s", (failure, failing, reason) => {
  // In the sample, each of the long tests has one of the failures.
  const isFirst = failure === FAILURES[0][0];

  it.runIf(IS_WHOLE || isFirst)(
    "delays checkpoints, a step's write, an actor's commit and a run's start, with a warning",
    async () => {
      const { poolOf, sql, endSessions } = await managedServer();
      await sql("create table paid (attempt int); grant all on paid to shop");
      let password: () => string | Promise<string> = valid;
      const events = new EventEmitter();
      const lockout = once(events, "lockout");
      const begun: string[] = [];
      const work = async (name: string): Promise<void> => {
        begun.push(name);
        await lockout;
      };
      const tasks = {
        write: ({ checkpoint, attempt }: TaskContext) => checkpoint("a", () => work("write")).then(() => attempt),
        read: ({ checkpoint, attempt }: TaskContext) => work("read").then(() => checkpoint("a", () => attempt)),
      };
      const pay = async ({ write, attempt }: StepContext): Promise<void> => {
        await work("step");
        write({ text: "insert into public.paid values ($1)", values: [attempt] });
      };
      const invoke = { src: fromPromise(() => work("promise")), onDone: "sent", onError: "failed" };
      const mail = actorKind(
        "mail",
        createMachine({ initial: "new", states: { new: { invoke }, sent: {}, failed: {} } }),
      );
      const { logger, warnings } = recorder();
      const storage = poolOf({ password: () => password() });
      const options = { name: "shop", storage, failoverMs: 3_000, logger };
      await using app = await startApp({ ...options, tasks, actors: [mail], workflows: { executors: { pay } } });
      const created = await Promise.all(Object.keys(tasks).map((type) => app.tasks.create({ type })));
      const running = await app.workflows.start([{ id: "pay" }]);
      await app.actors.of(mail).create("m-1");
      await expect.poll(() => begun.length).toBe(4);

      password = failing;
      await endSessions();
      await expect.poll(() => storage.idleCount).toBe(0);
      events.emit("lockout");
      const starting = app.workflows.start([{ id: "pay" }], { timeoutMs: PATIENCE_MS });
      starting.catch(() => {});
      await expect.poll(() => warnings.map(({ event }) => event)).toContain("app.loginRejected");
      password = valid;

      expect(await Promise.all(created.map(({ result }) => result))).toEqual([1, 1]);
      expect(begun.filter((name) => name === "write")).toHaveLength(1);
      for (const id of [running, await starting]) await app.workflows.result(id);
      expect(await sql("select attempt from paid")).toEqual([{ attempt: 1 }, { attempt: 1 }]);
      expect(await app.actors.of(mail).until("m-1", ({ value }) => value !== "new")).toMatchObject({ value: "sent" });
    },
  );

  it.runIf(IS_WHOLE || !isFirst)("lets no timer overtake an event that was posted in time", async () => {
    const { poolOf } = await managedServer();
    let password: () => string | Promise<string> = valid;
    const dueMs = 3_000;
    const open = { on: { pay: "paid" }, after: { [dueMs]: "expired" } };
    const order = actorKind("order", createMachine({ initial: "open", states: { open, paid: {}, expired: {} } }));
    const { logger, warnings } = recorder();
    const storage = poolOf({ password: () => password(), maxUses: 1 });
    await using app = await startApp({ name: "shop", storage, failoverMs: 60_000, logger, actors: [order] });
    const orders = app.actors.of(order);
    const transaction = await poolOf().connect();
    onTestFinished(() => transaction.release(true));
    await transaction.query("begin");
    await orders.post("o-1", { type: "pay" }, { transaction });
    await orders.create("o-1");

    // After a longer lockout, the commit of a wrongly fired timer would fail too.
    const recoveryAtMs = Date.now() + dueMs + 1_000;
    await new Promise<void>((lockedOut) => {
      password = () => {
        lockedOut();
        return Date.now() < recoveryAtMs ? failing() : valid();
      };
    });
    await transaction.query("commit");

    expect(await orders.until("o-1", ({ value }) => value !== "open")).toMatchObject({ value: "paid" });
    expect(warnings.map(({ event }) => event)).not.toContain("actors.postsDelayed");
  });

  it("fails the first use at once, also on a pool that has worked before", async () => {
    let password: () => string | Promise<string> = valid;
    const pool = (await managedServer()).poolOf({ password: () => password(), maxUses: 1 });
    await postgresBacklog({ pool }).migrate();
    password = failing;
    const { logger, warnings } = recorder();
    await expect(startApp({ name: "shop", storage: pool, logger })).rejects.toThrow(reason);
    expect(warnings).toEqual([]);

    await using node = createNode({ path: "shop", transport: memoryTransport(), logger: "silent" });
    await node.start();
    const flows = workflows(node, { state: postgresState({ pool }), onError: () => {} });
    await expect(flows.start([{ id: "pay" }], { timeoutMs: PATIENCE_MS })).rejects.toThrow(reason);
  });

  it("is an outage for the checkpoints of a plain node once they have opened, and warns once", async () => {
    const warned = vi.spyOn(process, "emitWarning").mockReturnValue();
    onTestFinished(() => warned.mockRestore());
    let password: () => string | Promise<string> = failing;
    const pool = (await managedServer()).poolOf({ password: () => password(), maxUses: 1 });
    await using backlog = postgresBacklog({ pool });
    const { checkpoints } = partsOf(backlog);
    const sweep = async (): Promise<string> => {
      try {
        await checkpoints?.owners(null);
        return "done";
      } catch (error) {
        return checkpoints?.isOutage(error) === true ? "waits" : "fails";
      }
    };
    expect(await sweep()).toBe("fails");
    password = valid;
    await backlog.migrate();
    expect(await sweep()).toBe("done");
    password = failing;
    expect([await sweep(), await sweep()]).toEqual(["waits", "waits"]);
    expect(warned.mock.calls).toEqual([[expect.stringContaining(reason), "FractalTreeWarning", "app.loginRejected"]]);
    await pool.end();
    expect(await sweep()).toBe("fails");
  });
});
