/** What becomes of a copy whose original is cancelled while its handler runs. */
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { operation } from "../../../src/index.js";
import { task, type TaskContext } from "../../../src/services.js";
import type { Place } from "../../simulation/links/chain.js";
import { AT_SITE, startShop } from "./kit.js";

type Shop = Awaited<ReturnType<typeof startShop>>;

const confine = () => ({ creates: ["sale"], works: ["refund"] });
const hang = (): Promise<never> => new Promise(() => {});

describe.for(["sale", "refund"])("a cancelled %s", (type) => {
  /** The handler has run for a second at the cancellation, and for two when this returns. */
  async function cancelDuring(handle: (shop: Shop, context: TaskContext, run: number) => unknown) {
    const shop = await startShop({ confine, linked: { up: ["sale"], down: ["refund"], slots: 1 } });
    const { run, pass } = shop;
    const [from, to]: readonly [Place, Place] = type === "sale" ? [shop.site, shop.office] : [shop.office, shop.site];
    const declared = task(type, operation({ input: z.number(), output: z.unknown() }));
    let runs = 0;
    const work = () =>
      run(
        to.queue.work(
          declared.handler((context) => handle(shop, context, ++runs)),
          { slots: 4 },
        ),
      );
    const create = () => run(from.queue.create({ type, input: 1, ...(type === "refund" && AT_SITE) }));
    await work();
    const { id } = await create();
    await pass(1_000);
    expect(await run(from.queue.cancel(id))).toBe("cancelled");
    await pass(1_000);
    /** Returns the results that are listed as late, and the states of the copies. */
    const outcome = async () => {
      await pass(90_000);
      const records = await run(from.queue.list({ type: "ft.completedLate" }));
      const late = await run(Promise.all(records.map(async (record) => (await from.queue.get(record.id))?.input)));
      return { late, copies: (await run(to.queue.list({ type }))).map(({ state }) => state), runs };
    };
    const retry = () => run(from.queue.redrive(id).then(() => from.queue.result(id)));
    return { ...shop, from, to, id, work, create, outcome, retry };
  }

  const pay = ({ sleep }: Shop): Promise<string> => sleep(10_000).then(() => "paid");
  const LISTED = { late: ["paid"], copies: ["completed"], runs: 1 };
  const CANCELLED = { late: [], copies: ["cancelled"], runs: 1 };

  it("is listed if its handler completes it anyway", async () => {
    const { outcome } = await cancelDuring(pay);
    expect(await outcome()).toEqual(LISTED);
  });

  it("is listed if the link is replaced during the wait", async () => {
    const { site, run, outcome } = await cancelDuring(pay);
    await run(site.relink());
    expect(await outcome()).toEqual(LISTED);
  });

  it("is listed if the original's process crashes during the wait", async () => {
    const { from, run, outcome } = await cancelDuring(pay);
    await run(from.start());
    expect(await outcome()).toEqual(LISTED);
  });

  it("does not run again if the copy's process crashes during the wait", async () => {
    const { to, run, work, outcome } = await cancelDuring(hang);
    await run(to.start());
    await work();
    expect(await outcome()).toEqual(CANCELLED);
  });

  it("does not run again if its handler throws", async () => {
    const { outcome } = await cancelDuring(({ sleep }) => sleep(2_000).then(() => Promise.reject(new Error("no"))));
    expect(await outcome()).toEqual(CANCELLED);
  });

  it("is not listed if its handler returns early, and runs again at a retry", async () => {
    const { outcome, retry } = await cancelDuring(async ({ sleep }, { signal }) => {
      await sleep(2_000);
      return signal.aborted ? "half" : "all";
    });
    expect(await outcome()).toEqual(CANCELLED);
    expect(await retry()).toBe("all");
  });

  it("gives its result to a retry during the wait", async () => {
    const { outcome, retry } = await cancelDuring(pay);
    expect(await retry()).toBe("paid");
    expect(await outcome()).toEqual({ ...LISTED, late: [] });
  });

  it("frees the link's slot if its handler hangs", async () => {
    const { run, create } = await cancelDuring((_, __, count) => (count === 1 ? hang() : "next"));
    expect(await run((await create()).result)).toBe("next");
  });

  it.for(["the same", "a new"])("is retried by %s link if its handler hangs", async (link) => {
    const { site, from, id, run } = await cancelDuring((_, __, count) => (count === 1 ? hang() : "again"));
    await run(from.queue.redrive(id));
    if (link === "a new") await run(site.relink());
    expect(await run(from.queue.result(id))).toBe("again");
  });
});

it("rejects the completion of a cancelled copy that was claimed by hand", async () => {
  const { office, site, run, pass } = await startShop();
  const worker = await run(site.queue.work({}, { types: ["refund"] }));
  const { id } = await run(office.queue.create({ type: "refund", ...AT_SITE }));
  const copy = await run(worker.next());
  await run(office.queue.cancel(id));
  await pass(1_000);
  await expect(run(copy.complete("half"))).rejects.toMatchObject({ code: "TASK_REVOKED" });
  expect((await run(site.queue.explain(copy.id))).state).toBe("cancelled");
});

it.for([
  ["returns", [expect.stringContaining("check whether it took effect")]],
  ["outlasts the wait", [expect.stringContaining("check whether it took effect")]],
  ["throws", []],
] as const)("warns only of a dropped result when an aborted handler %s", async ([end, expected]) => {
  const { office, site, run, pass, sleep, warnings } = await startShop();
  const refund = async (context: Pick<TaskContext, "signal">) => {
    if (end === "outlasts the wait") return await sleep(14_000);
    const { signal } = context;
    await sleep(2_000);
    if (end === "throws") signal.throwIfAborted();
  };
  await run(site.queue.work({ refund }));
  const { id } = await run(office.queue.create({ type: "refund", ...AT_SITE }));
  await pass(1_000);
  await run(office.queue.cancel(id));
  await pass(20_000);
  expect(warnings).toEqual(expected);
});

it("ends a handler's wait for approval at the cancellation", async () => {
  const { office, site, run, pass, sleep } = await startShop();
  const ends: string[] = [];
  const refund = ({ blocked }: Pick<TaskContext, "blocked">) =>
    blocked({ message: "approval" }).then(
      () => ends.push("paid"),
      () => ends.push("gave up"),
    );
  await run(site.queue.work({ refund }));
  await run(site.queue.work({ help: () => sleep(6_000) }));
  const { id } = await run(office.queue.create({ type: "refund", ...AT_SITE }));
  await pass(1_000);
  await run(office.queue.cancel(id));
  await pass(30_000);
  expect(ends).toEqual(["gave up"]);
  expect(await run(office.queue.list({ type: "ft.completedLate" }))).toEqual([]);
});

it("leaves no dead task for a running task that a newer one replaces", async () => {
  const { office, site, run, pass, sleep } = await startShop();
  await run(site.queue.work({ refund: () => sleep(8_000) }, { slots: 4 }));
  const update = { type: "refund", replace: { key: "prices", cancelsRunning: true }, ...AT_SITE };
  await run(office.queue.create(update));
  await pass(3_000);
  await run(office.queue.create(update));
  await pass(30_000);
  expect((await run(office.queue.list())).map(({ state }) => state).toSorted()).toEqual(["cancelled", "completed"]);
});

it("lists a late payment whose handler has stopped waiting for help", async () => {
  const { office, site, run, pass, sleep } = await startShop();
  const refund = async ({ blocked }: Pick<TaskContext, "blocked">) => {
    await blocked({ message: "advice" }, { timeoutMs: 500 }).catch(() => {});
    await sleep(5_000);
    void blocked({ message: "an unawaited request is no unhandled rejection" });
  };
  await run(site.queue.work({ refund }));
  const { id } = await run(office.queue.create({ type: "refund", ...AT_SITE }));
  await pass(3_000);
  await run(office.queue.cancel(id));
  await pass(30_000);
  expect(await run(office.queue.list({ type: "ft.completedLate" }))).toHaveLength(1);
});
