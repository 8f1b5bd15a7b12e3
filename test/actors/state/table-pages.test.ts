import { expect, it } from "vitest";
import { queueTable } from "../../../src/actors/state/tables/layout.js";
import { TableShard } from "../../../src/actors/state/tables/table-shard.js";

it("reads a queue on a log in pages, without walking it from its start for each", async () => {
  const name = { box: "outbox", queue: "sink" } as const;
  const sequences = Array.from({ length: 1_000 }, (_, at) => (at < 505 ? 1e12 : 2e12) + 3 * at);
  const queue = new Map(sequences.map((sequence) => [String(sequence), new Uint8Array(1)]));
  let walks = 0;
  const tables = {
    get: (_: string, key: string) => queue.get(key),
    size: () => queue.size,
    entries: (table: string) => (table === queueTable(name) ? (walks++, queue) : []),
  };
  const shard = new TableShard(0, {
    token: 1,
    ended: new Promise(() => {}),
    tables: () => tables,
    decide: () => Promise.reject(new Error("the test only reads")),
    release: async () => {},
  });
  const read: number[] = [];
  while (read.length < sequences.length) {
    const page = await shard.messages({ ...name, after: read.at(-1) ?? 0, limit: 10 });
    read.push(...page.map(({ sequence }) => sequence));
  }
  expect(read).toEqual(sequences);
  expect(walks).toBeLessThan(5);
});
