/** Two clients use each service together. */
import { expect } from "vitest";
import type { Client } from "../../src/index.js";
import { barriers, elections, locks, stores, tasks, workstreams } from "../../src/services.js";
import { workflows } from "../../src/workflows.js";

export const CLIENT_USES: Readonly<Record<string, (one: Client, other: Client) => Promise<void>>> = {
  async locks(one, other) {
    const first = await locks(one).acquire("stock");
    const second = locks(other).acquire("stock");
    await first.release();
    expect((await second).token).toBeGreaterThan(first.token);
  },
  async store(one, other) {
    const { revision } = await stores(one).list("");
    const change = stores(one).watch("", { after: revision })[Symbol.asyncIterator]().next();
    await stores(other).put("flag", 7);
    expect((await change).value).toMatchObject({ key: "flag", value: 7 });
  },
  async barriers(...both) {
    const arrivals = both.map(async (each) => (await barriers(each).open("loaded", { participants: 2 })).arrive());
    expect(new Set((await Promise.all(arrivals)).map(({ generation }) => generation)).size).toBe(1);
  },
  async elections(one) {
    expect(await elections(one).elect("billing")[Symbol.asyncIterator]().next()).toMatchObject({ done: false });
  },
  async tasks(one, other) {
    await tasks(one).work({ greet: ({ input }) => `hello, ${String(input)}` });
    expect(await (await tasks(other).create({ type: "greet", input: "you" })).result).toBe("hello, you");
  },
  async workstreams(one, other) {
    await workstreams(one).work({ unit: () => 12 });
    expect(await (await workstreams(other).open("tests", { streams: [{ id: "unit" }] })).converge()).toEqual({
      unit: 12,
    });
  },
  async workflows(one) {
    const flows = workflows(one);
    flows.register("agent", () => 1);
    expect((await flows.execute(await flows.create([{ id: "a", type: "agent" }]))).status).toBe("completed");
  },
};
