/** Raft's demo as users run it. */
import { expect, it } from "vitest";
import { processesOf, runCli } from "./run-cli.js";

it("the demo tells people of an election, a replication, a crash and a barrier", async () => {
  const { stdout } = await runCli(["raft"]);
  expect(stdout).toMatch(/Election:[^]*Replication:[^]*is killed[^]*has the lock[^]*All three continue[^]*: ok\n$/);
});

it("the demo kills a real process, and leaves none behind", async () => {
  const { stdout, pid } = await runCli(["consensus", "--processes", "--json"]);
  const times = { electionMs: expect.any(Number) as unknown, failoverMs: expect.any(Number) as unknown };
  expect(JSON.parse(stdout)).toMatchObject({ ok: true, ...times, readAfterCrash: 25, passedBarrier: 3 });
  expect(await processesOf(pid)).toEqual([]);
});
