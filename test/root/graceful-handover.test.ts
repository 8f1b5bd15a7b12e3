/** Aborting the signal of an election lets the leader finish its work before the successor starts. */
import { describe, expect, test } from "vitest";
import { sleep } from "../../src/base/async/sleep.js";
import { elect, memoryLog, type Node, type Term } from "../../src/index.js";
import { elections, hosting, singleton } from "../../src/services.js";
import { World } from "../tree/node/kit.js";
import { ENGINES } from "../coordination/engines.js";
import { hostedTree } from "../coordination/kit.js";

interface Options {
  readonly signal?: AbortSignal;
  readonly drainTimeoutMs?: number;
}

interface Lead {
  readonly signal: AbortSignal;
  resign(): unknown;
}

interface Contest {
  readonly world: World;
  readonly candidate: (id: "a" | "b", options: Options) => AsyncIterableIterator<Lead>;
}

const KINDS: readonly { readonly name: string; readonly open: () => Promise<Contest> }[] = [
  ...ENGINES.map((engine) => ({
    name: `elect on a log (${engine.name})`,
    open: async (): Promise<Contest> => {
      const world = new World();
      const log = await engine.open(world);
      return { world, candidate: (id, options) => elect("billing", { log, id, clock: world.clock, ...options }) };
    },
  })),
  {
    name: "elections(node).elect",
    open: async () => {
      const tree = await hostedTree();
      return { world: tree.world, candidate: (id, options) => elections(tree[id]).elect("billing", options) };
    },
  },
];

describe.for(KINDS)("$name", ({ open }) => {
  /** `a` leads and `b` waits. Once its signal aborts, `a` needs `finishMs` to finish. */
  async function contest(finishMs: number, options: Options = {}) {
    const { world, candidate } = await open();
    const leaving = new AbortController();
    const election = candidate("a", { signal: leaving.signal, ...options });
    const [story, leads]: [string[], Lead[]] = [[], []];
    const first = async (): Promise<void> => {
      for await (const lead of election) {
        leads.push(lead);
        await sleep(world.clock, 3_600_000, lead.signal);
        await sleep(world.clock, finishMs);
        story.push("a ends");
      }
    };
    const loop = first();
    await world.until(() => leads.length === 1);
    const successor = candidate("b", {});
    const next = successor.next().then(() => story.push("b begins"));
    await world.run(1_000);
    leaving.abort();
    const abortedAtMs = world.nowMs;
    const handoverMs = async (): Promise<number> => {
      await world.settle(next);
      const elapsedMs = world.nowMs - abortedAtMs;
      await world.settle(Promise.all([loop, successor.return?.()]));
      return elapsedMs;
    };
    return { election, lead: leads[0] as Lead, story, handoverMs };
  }

  test("the successor starts when the body has ended", async () => {
    const { story, handoverMs } = await contest(2_000);
    expect(await handoverMs()).toBeLessThan(5_000);
    expect(story).toEqual(["a ends", "b begins"]);
  });

  test("the leadership is renewed while the body outlasts a lease", async () => {
    const { story, handoverMs } = await contest(45_000, { drainTimeoutMs: 60_000 });
    await handoverMs();
    expect(story).toEqual(["a ends", "b begins"]);
  });

  test.for([
    [{}, 10_000],
    [{ drainTimeoutMs: 3_000 }, 3_000],
  ] as const)("with %o, a slow body delays the successor by %i ms", async ([options, boundMs]) => {
    const { story, handoverMs } = await contest(60_000, options);
    const elapsedMs = await handoverMs();
    expect(elapsedMs).toBeGreaterThanOrEqual(boundMs);
    expect(elapsedMs).toBeLessThan(boundMs + 3_000);
    expect(story).toEqual(["b begins", "a ends"]);
  });

  test.for(["resign", "return"] as const)("%s() hands over without waiting for the body", async (method) => {
    const { election, lead, handoverMs } = await contest(60_000);
    void (method === "resign" ? lead.resign() : election.return?.());
    expect(await handoverMs()).toBeLessThan(3_000);
  });

  test("a wrong drainTimeoutMs is rejected", async () => {
    const { candidate } = await open();
    await expect(async () => candidate("a", { drainTimeoutMs: -1 }).next()).rejects.toThrow("drainTimeoutMs");
  });
});

test("a finishing leader can still write to its log", async () => {
  const world = new World();
  const leaving = new AbortController();
  const election = elect("billing", {
    log: memoryLog({ clock: world.clock }),
    clock: world.clock,
    signal: leaving.signal,
  });
  const term = (await world.settle(election.next())).value as Term;
  leaving.abort();
  expect([term.signal.aborted, term.isSure]).toEqual([true, true]);
  const changes = [{ table: "invoices", key: "last", value: 7 }];
  expect(await world.settle(term.decide(() => ({ changes, result: "stored" })))).toBe("stored");
  expect(await world.settle(election.next())).toMatchObject({ done: true });
  expect(term.isSure).toBe(false);
});

test("a root that hosts on the term stops as soon as the election's signal aborts", async () => {
  const world = new World();
  const leaving = new AbortController();
  const log = memoryLog({ clock: world.clock });
  const lead = async (): Promise<void> => {
    for await (const term of elect("shop", { log, clock: world.clock, signal: leaving.signal })) {
      const root = world.node({ path: "shop", ...hosting(term) });
      await root.start();
      await root.ended;
    }
  };
  const loop = lead();
  await world.run(1_000);
  leaving.abort();
  await expect(world.settle(loop, 1_000)).resolves.toBeUndefined();
});

test("a singleton's successor starts right after the node has finished its calls", async () => {
  const world = new World();
  const log = memoryLog({ clock: world.clock });
  const story: string[] = [];
  const bill = () => sleep(world.clock, 15_000).then(() => story.push("billed"));
  const create = (): Node => {
    story.push("created");
    return world.node({ path: "billing", commands: { bill }, shutdownTimeoutMs: 30_000 });
  };
  const leaving = new AbortController();
  const first = singleton("billing", { log, create, clock: world.clock, signal: leaving.signal });
  await world.until(() => first.node?.state === "SYNCHRONIZED");
  const second = singleton("billing", { log, create, clock: world.clock });
  void first.node?.call("billing", "bill");
  await world.run(10);
  leaving.abort();
  expect(await world.failure(first.stop({ timeoutMs: 100 }))).toMatchObject({ code: "WAIT_TIMED_OUT" });
  await world.until(() => second.node !== null, "the successor", 16_000);
  expect(story).toEqual(["created", "billed", "created"]);
  await world.settle(second.stop());
});
