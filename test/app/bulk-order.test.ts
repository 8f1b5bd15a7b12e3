/** Calls that follow a bulk call which was not awaited. In virtual time. */
import { afterEach, describe, expect, it, vi } from "vitest";
import { NO_CREATOR, NOT_CREATED } from "../../machines/tasks/backlog/contract.js";
import type { TaskRequest } from "../../machines/tasks/requests.js";
import { RemoteBoard } from "../../src/tasks/client/task-board.js";
import { simulatedBacklog } from "../tasks/backlog/simulation/simulated-backlog.js";
import { SimulatedTable } from "../tasks/backlog/simulation/simulated-table.js";
import { Fleet } from "./fleet.js";

afterEach(() => void vi.restoreAllMocks());

/** Creates tasks of the type `mail`, which has no worker. Their ids count from "0". */
async function withMails(count: number, hasBacklog: boolean) {
  const fleet = new Fleet(1);
  const table = new SimulatedTable(fleet.world.clock, fleet.world.random);
  table.isCalm = true;
  if (hasBacklog) fleet.backlog = simulatedBacklog(table);
  const { tasks } = (await fleet.startThree())[1].app;
  const settle = <Value>(promise: Promise<Value>) => fleet.within(600_000, promise);
  const ids = Array.from({ length: count }, (_, place) => String(place));
  await settle(Promise.all(ids.map((id) => tasks.create({ type: "mail", id }))));
  const stateOf = async (id: string) => (await settle(tasks.get(id)))?.state;
  return { table, tasks, settle, ids, stateOf };
}

/** Passes each read of a page through `change`. */
function interceptPages(change: (request: TaskRequest) => Promise<TaskRequest>): void {
  const ask = Reflect.get(RemoteBoard.prototype, "ask");
  vi.spyOn(RemoteBoard.prototype, "ask").mockImplementation(async function (this: RemoteBoard, request, until) {
    return await ask.call(this, request.type === "bulk.select" ? await change(request) : request, until);
  });
}

/** Keeps bulk calls from reading pages until the returned function is called. */
function holdPages(): () => void {
  let release: () => void;
  const released = new Promise<void>((resolve) => (release = resolve));
  interceptPages((request) => released.then(() => request));
  return () => release();
}

describe.each([
  ["with a backlog", 140, true],
  ["with more tasks in memory than one step handles", 1_100, false],
])("%s", (_name, count, hasBacklog) => {
  it("later calls for single tasks do not wait for cancelMany, and take effect after it", async () => {
    const { tasks, settle, stateOf } = await withMails(count, hasBacklog);
    const release = holdPages();
    const cancelling = tasks.cancelMany({ state: "waiting" });
    const [unnamed, , known, resolved] = await settle(
      Promise.all([
        tasks.create({ type: "mail" }),
        tasks.create({ type: "mail", id: "named" }),
        tasks.create({ type: "mail", id: "0" }),
        tasks.resolve("1"),
        tasks.redrive("2"),
      ]),
    );
    release();

    expect(await settle(cancelling)).toEqual({ count });
    expect([known.isNew, await stateOf("0"), resolved]).toEqual([false, "cancelled", "cancelled"]);
    for (const id of [unnamed.id, "named", "2"]) expect(await stateOf(id)).toBe("waiting");
  });

  it("a cancel after redriveMany cancels, and opposite bulk calls keep their order", async () => {
    const { tasks, settle, stateOf } = await withMails(count, hasBacklog);
    const calls = [tasks.cancelMany({ type: "mail" }), tasks.redriveMany({ state: "cancelled" }), tasks.cancel("0")];

    expect(await settle(Promise.all(calls))).toEqual([{ count }, { count }, "cancelled"]);
    expect(await stateOf("0")).toBe("cancelled");
    expect(await settle(tasks.stats())).toMatchObject({ tasks: { waiting: count - 1 } });
  });

  it.each(["resume", "work"])("%s starts nothing that is to be cancelled, and holds up no other type", async (call) => {
    const { tasks, settle } = await withMails(count, hasBacklog);
    const mail = vi.fn<() => void>();
    if (call === "resume") await settle(tasks.pause("mail").then(() => tasks.work({ mail })));
    const release = holdPages();
    const cancelling = tasks.cancelMany({ type: "mail" });
    const starting = call === "resume" ? tasks.resume("mail") : tasks.work({ mail });
    await settle(tasks.create({ type: "double", input: 1 }).then(({ result }) => result));
    release();

    await settle(Promise.all([cancelling, starting]));
    expect(mail).not.toHaveBeenCalled();
  });
});

it("a pause waits for cancelMany only behind a resume", async () => {
  const { tasks, settle } = await withMails(1, true);
  const release = holdPages();
  const cancelling = tasks.cancelMany({ type: "mail" });
  await settle(tasks.pause("mail"));
  const calls = [cancelling, tasks.resume("mail"), tasks.pause("mail")];
  release();

  expect(await settle(Promise.all(calls))).toEqual([{ count: 1 }, true, true]);
  expect(await settle(tasks.paused())).toMatchObject([{ type: "mail" }]);
});

it("a cancelMany that has timed out holds up nothing, and cancels nothing afterwards", async () => {
  const { tasks, settle, stateOf } = await withMails(1, true);
  const release = holdPages();
  const calls = [tasks.cancelMany({ type: "mail" }, { timeoutMs: 1_000 }), tasks.resume("mail")];

  expect(await settle(Promise.allSettled(calls))).toMatchObject([{ status: "rejected" }, { status: "fulfilled" }]);
  release();
  await settle(tasks.stats());
  expect(await stateOf("0")).toBe("waiting");
});

it("cancelMany finds a committed task behind more than a page of later ones", async () => {
  const { table, tasks, settle, stateOf } = await withMails(0, true);
  const release = holdPages();
  const cancelling = tasks.cancelMany({ type: "mail" });
  await settle(Promise.all(Array.from({ length: 550 }, () => tasks.create({ type: "mail" }))));
  table.insert({ id: "committed", task: ["mail", null, null, NO_CREATOR, NOT_CREATED, null] })();
  release();

  expect(await settle(cancelling)).toEqual({ count: 1 });
  expect(await stateOf("committed")).toBe("cancelled");
  expect(table.rows.length).toBeGreaterThan(400);
});

it("redriveMany queues tasks in the order of their ends, also if the older ones have left memory", async () => {
  const { tasks, settle, ids } = await withMails(30, true);
  for (const id of ids) await settle(tasks.cancel(id));
  await settle(tasks.redriveMany({ state: "cancelled" }));
  const started: string[] = [];
  await settle(tasks.work({ mail: ({ id }) => started.push(id) }, { slots: 1 }));
  await settle(Promise.all(ids.map((id) => tasks.result(id))));

  expect(started).toEqual(ids);
});
