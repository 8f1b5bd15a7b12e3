/** Faults that this simulation has found, without a seed's choices. */
import { expect, test } from "vitest";
import { memoryLog } from "../../../src/index.js";
import { hosting, locks, tasks } from "../../../src/services.js";
import { packValue } from "../../../src/tasks/client/task-values.js";
import type { Grant } from "./plan.js";
import { RawClient } from "./raw-client.js";
import { settle, Stage } from "./stage.js";

const LEASE_MS = 4_000;

async function startShop(grant: () => Grant) {
  const stage = new Stage(1);
  const run = <Value>(work: Promise<Value>): Promise<Value> => stage.expect("child-served", "a request", work);
  const hosted = hosting(memoryLog({ clock: stage.clock }), { leaseMs: LEASE_MS });
  const { node: office } = stage.spawn("hq", () => ({ path: "hq", confine: grant, ...hosted }));
  const raw = new RawClient(stage.spawn("shop", () => ({ path: "hq.shop" })).node);
  await stage.eventually("child-served", "a lease", () => raw.open("boot"));
  return { clock: stage.clock, run, office, raw };
}

test("a child that repeats the opening of its lease still loses a lock that is no longer granted", async () => {
  let owns = ["door"];
  const { clock, run, office, raw } = await startShop(() => ({ owns }));
  const wanted = [{ name: "door", mode: "write" }];
  await run(raw.propose("locks", [{ type: "lock.acquire", owner: "1", id: 1, locks: wanted, timeoutMs: 0 }]));
  const heldAfterOpenings = async (): Promise<number> => {
    for (let waitedMs = 0; waitedMs < 2 * LEASE_MS; waitedMs += 500) {
      await run(settle(raw.open("boot")));
      await clock.advance(500);
    }
    return (await run(locks(office).describe("door"))).held;
  };
  expect(await heldAfterOpenings()).toBe(1);
  owns = [];
  expect(await heldAfterOpenings()).toBe(0);
});

const WORKER = {
  type: "worker.register",
  worker: "hq.shop",
  types: ["print"],
  capabilities: {},
  slots: 1,
  isPulling: true,
};

const CARRIERS: Readonly<Record<string, (value: unknown, token: number) => object>> = {
  input: (input) => ({ type: "task.create", task: { id: "own", type: "sale", input } }),
  metadata: (metadata) => ({ ...WORKER, metadata }),
  progress: (progress, token) => ({ type: "task.progress", token, progress }),
  result: (result, token) => ({ type: "task.complete", token, result }),
};

test.each(Object.entries(CARRIERS))(
  "the root rejects a confined child's %s only if it cannot be decoded",
  async (_, carry) => {
    const { run, office, raw } = await startShop(() => ({ owns: ["own"], creates: ["sale"], works: ["print"] }));
    const { id } = await run(tasks(office).create({ type: "print" }));
    const { text } = await run(raw.propose("tasks", [WORKER, { type: "task.claim", worker: "hq.shop", id }]));
    const token = Number(/"token":(\d+)/.exec(text)?.[1]);
    const codesFor = async (value: unknown): Promise<readonly string[]> =>
      (await run(raw.propose("tasks", [carry(value, token)]))).codes;
    expect(await codesFor(Uint8Array.of(0xc1))).toEqual(["FORBIDDEN"]);
    expect(await codesFor("plain text")).toEqual(["FORBIDDEN"]);
    expect(await codesFor(packValue("value", { total: 3 }))).toEqual([]);
  },
);
