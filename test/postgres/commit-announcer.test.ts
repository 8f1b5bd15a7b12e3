/** A task that is committed in a quiet application starts without the root's poll. */
import { once } from "node:events";
import { Client, Pool } from "pg";
import { beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { operation, startApp, task } from "../../src/app.js";
import { workPollOf } from "../../src/base/postgres/work-poll.js";
import { SimulatedClock } from "../../src/testing/world/simulated-clock.js";
import { CommitAnnouncer } from "../../src/tasks/creator/commit-announcer.js";
import { recorder } from "../app/shop.js";
import { findPostgres, type Postgres, startPostgres } from "../support/servers/postgres.js";

const mail = task("mail", operation<string, void>());
let postgres: Postgres;

beforeAll(async () => {
  postgres = await startPostgres(await findPostgres());
  return () => postgres[Symbol.asyncDispose]();
});

/** An application that never polls again after its start. Its checks of a transaction wait for that transaction's end. */
async function startWithoutPoll(schema: string) {
  const { connectionString } = postgres;
  const client = new Client({ connectionString });
  await client.connect();
  onTestFinished(() => client.end());
  let ending = Promise.resolve();
  const pool = new Pool({ connectionString }).on("error", () => {});
  onTestFinished(() => pool.end());
  pool.on("connect", (connection) => {
    const query = connection.query.bind(connection) as (text: unknown, ...rest: unknown[]) => unknown;
    const held = (text: unknown, ...rest: unknown[]) =>
      String(text).includes("txid_status") ? ending.then(() => query(text, ...rest)) : query(text, ...rest);
    Object.assign(connection, { query: held });
  });
  vi.spyOn(workPollOf(pool), "next").mockImplementation(async (signal) => {
    if (!signal.aborted) await once(signal, "abort");
  });
  const sent: string[] = [];
  const { logger, warnings } = recorder();
  const tasks = mail.handler(({ input }) => void sent.push(input));
  const app = await startApp({ name: schema, schema, storage: pool, logger, tasks });
  onTestFinished(() => app.stop());
  const write = async (inputs: string[], end: string) => {
    await client.query("begin");
    for (const input of inputs) await app.tasks.create(mail, input, { transaction: client });
    await client.query(end);
  };
  const transact = (inputs: string[], end: string) => (ending = write(inputs, end));
  return { transact, sent, warnings };
}

it("starts all tasks of a transaction without a poll", async () => {
  const { transact, sent } = await startWithoutPoll("committed");
  await transact(["a", "b", "c"], "commit");
  await expect.poll(() => sent.toSorted()).toEqual(["a", "b", "c"]);
});

/** An announcer in virtual time, and the ids that it has named to the root. */
function announcerOnClock() {
  const clock = new SimulatedClock();
  const named: string[] = [];
  const ended = new AbortController();
  const ask = ({ id }: { id: string }) => {
    named.push(id);
    return Promise.reject(new Error("no such task, as after a rollback"));
  };
  const board = { clock, ask, within: (_: unknown, work: () => unknown) => work() };
  const announcer = new CommitAnnouncer(board as never, ended.signal);
  const pass = (ms: number) => clock.advance(ms);
  return { announcer, named, ended, pass };
}

it("announces each of three tasks a second, and leaves twenty a second to the poll", async () => {
  const { announcer, named, pass } = announcerOnClock();
  const createEvery = async (gapMs: number) => {
    named.length = 0;
    for (let count = 0; count < 100; count++) {
      announcer.created(`task ${count}`, {}, () => Promise.resolve(true));
      await pass(gapMs);
    }
    return named.length;
  };
  expect(await createEvery(333)).toBe(100);
  expect(await createEvery(50)).toBeLessThanOrEqual(6);
});

it("stops checking a transaction that stays open, cannot be checked, or outlives the node", async () => {
  const { announcer, named, ended, pass } = announcerOnClock();
  const open = vi.fn<() => Promise<boolean>>().mockResolvedValue(false);
  const failing = vi.fn<() => Promise<boolean>>().mockRejectedValue(new Error("the pool is full"));
  const late = vi.fn<() => Promise<boolean>>().mockResolvedValue(true);
  announcer.created("open", {}, open);
  announcer.created("failing", {}, failing);
  await pass(60_000);
  announcer.created("late", {}, late);
  ended.abort();
  await pass(60_000);
  expect([open, failing, late].map((check) => check.mock.calls.length)).toEqual([6, 1, 0]);
  expect(named).toEqual([]);
});
