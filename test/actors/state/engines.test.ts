/** The engines of the actors' storage that need no server, and how the log engine meets faults and newer formats. */
import { describe, expect, it } from "vitest";
import { logActors } from "../../../src/actors/state/log/log-actors.js";
import { actorLogNames } from "../../../src/actors/state/log/names.js";
import { memoryActors } from "../../../src/actors/state/memory.js";
import { isStorableName } from "../../../src/base/actor-names.js";
import { elect, type Log, memoryLog } from "../../../src/index.js";
import { conformsToActorState } from "./conformance.js";
import { actor, COMMITTED, FENCED, idsOf } from "./samples.js";

describe("memoryActors", () => {
  const state = memoryActors();
  conformsToActorState(() => state);
});

describe("logActors on a memory log", () => {
  const log = memoryLog();
  conformsToActorState(() => logActors(log));
});

async function overwrite(log: Log, name: string, table: string, key: string, value: unknown): Promise<void> {
  for await (const term of elect(name, { log }))
    return term.decide(() => ({ changes: [{ table, key, value }], result: undefined }));
}

describe("logActors", () => {
  it("waits for the owner in another process, and leaves nothing behind when it gives up", async () => {
    const log = memoryLog();
    await using first = logActors(log);
    await using second = logActors(log);
    const owner = await (await first.open("order")).claim(0);
    const kind = await second.open("order");
    await expect(kind.claim(0, { timeoutMs: 10 })).rejects.toMatchObject({ code: "WAIT_TIMED_OUT" });
    const claiming = kind.claim(0);
    expect(await owner.commit({ actors: [actor("a")] })).toEqual(COMMITTED);
    await first.close();
    expect((await (await claiming).load(["a"])).actors.size).toBe(1);
    await expect(first.open("order")).rejects.toMatchObject({ code: "WRONG_STATE" });
  });

  it("reports an unknown outcome when the log starts again during a commit, and ends the claim", async () => {
    const log = memoryLog();
    let isDeaf = false;
    const open: Log["open"] = (name, reader) => {
      const opened = log.open(name, reader);
      const append = opened.append.bind(opened);
      opened.append = (record) => {
        append(record);
        if (isDeaf) opened.reread("the connection was lost");
        isDeaf = false;
      };
      return opened;
    };
    await using state = logActors({ ...log, open, silenceMs: 300 });
    const kind = await state.open("order");
    const shard = await kind.claim(0);
    isDeaf = true;
    expect(await shard.commit({ actors: [actor("a")] })).toMatchObject({ status: "unknown" });
    await shard.ended;
    expect(await shard.commit({})).toEqual(FENCED);
    expect((await (await kind.claim(0)).load(["a"])).actors.size).toBe(1);
  });

  it("fails a commit with an actor that no record can hold, stores none of it, and goes on", async () => {
    await using state = logActors(memoryLog());
    const kind = await state.open("order");
    const shard = await kind.claim(0);
    const outcome = await shard.commit({ actors: [actor("a"), actor("b", { snapshot: new Uint8Array(2_000_000) })] });
    expect(outcome).toMatchObject({ status: "failed", error: { code: "PAYLOAD_TOO_LARGE" } });
    expect(await shard.commit({ actors: [actor("c")] })).toEqual(COMMITTED);
    expect(idsOf(await kind.list({ limit: 9 }))).toEqual(["c"]);
  });

  it("keeps all actors through the snapshots that shorten its log", async () => {
    await using state = logActors(memoryLog(), { shards: 1 });
    const kind = await state.open("order");
    const shard = await kind.claim(0);
    for (let n = 0; n < 3_500; n++) await shard.commit({ actors: [actor(`a${n % 50}`, { revision: n })] });
    await shard.release();
    const revisions = (await kind.list({ limit: 99 })).map(({ revision }) => revision).toSorted((a, b) => a - b);
    expect(revisions).toEqual(Array.from({ length: 50 }, (_, n) => 3_450 + n));
  });

  it.each([
    ["a newer format", "$actors", "format", 2, { code: "LOG_TOO_NEW", version: 2 }],
    ["another number of shards", "$actors", "shards", 3, { code: "LOG_UNAVAILABLE" }],
    ["an unfinished restore", "$restoring", "", true, { code: "REQUEST_REFUSED" }],
  ])("stands back from a log with %s", async (_, table, key, value, error) => {
    const log = memoryLog();
    await using state = logActors(log);
    const kind = await state.open("order");
    await overwrite(log, "actors.order.0", table, key, value);
    await expect(kind.claim(0)).rejects.toMatchObject(error);
    await expect(kind.count()).rejects.toMatchObject(error);
    await overwrite(log, "actors.order.0", "still", "free", true);
    await overwrite(log, "actors.kinds", table, key, value);
    await expect(state.open("order")).rejects.toMatchObject(error);
  });

  it("names its logs, and rejects wrong options", () => {
    expect(actorLogNames(["order"], { shards: 2, prefix: "eu" })).toEqual(["eu.kinds", "eu.order.0", "eu.order.1"]);
    expect(() => logActors(memoryLog(), { shards: 1.5 })).toThrow("shards must be a whole number");
    expect(() => logActors(memoryLog(), { prefix: "a.b" })).toThrow("prefix must be");
    expect(() => logActors({} as Log)).toThrow("log must be");
  });
});

it("accepts only names that every engine can store", () => {
  expect(["a", "😀", "é".repeat(512)].every(isStorableName)).toBe(true);
  expect(["", "a\0", "\uD800", "é".repeat(513), 1].some(isStorableName)).toBe(false);
});
