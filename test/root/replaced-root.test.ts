/** An elected root that still runs when its successor starts. */
import { expect, it } from "vitest";
import { HostCalls } from "../../src/coordination/client/host-calls.js";
import { createNode, type Node, type NodeOptions, pool, type Transport } from "../../src/index.js";
import { SimulatedWorld } from "../../src/testing/index.js";
import { rootSubject, upSubject } from "../../src/tree/protocol/subjects.js";
import { recorder } from "../app/shop.js";

type Extras = Pick<NodeOptions, "children" | "logger" | "requests">;

/** The root reads the subject that `slowSubject` returns half a second late. */
function startRoot(world: SimulatedWorld, term: number, extras: Extras, slowSubject?: (of: Transport) => string): Node {
  const { clock, random, transport } = world.network.host(`root-${term}`);
  const subscribe: Transport["subscribe"] = (subject, listener) =>
    transport.subscribe(subject, (payload, from) => {
      if (from === slowSubject?.(transport)) clock.setTimeout(() => listener(payload, from), 500);
      else listener(payload, from);
    });
  const epochStore = { isElected: true, next: () => term };
  const root = createNode({
    path: "shop",
    transport: { ...transport, subscribe },
    clock,
    random,
    epochStore,
    ...extras,
  });
  void root.start();
  return root;
}

it("leaves its successor's pool alone, and reports one warning that blames no deployment", async () => {
  const world = new SimulatedWorld({ seed: 1 });
  const { logger, warnings } = recorder();
  const old = startRoot(world, 1, { children: [pool("replicas")], logger }, (of) => rootSubject(of, "shop"));
  await world.run(6_000);
  const next = startRoot(world, 2, { children: [pool("replicas")], logger }, (of) => upSubject(of, "shop.replicas"));
  const exits: unknown[] = [];
  next.on("child.exited", (exit) => void exits.push(exit));
  await world.run(8_000);
  expect(exits).toEqual([]);
  expect(await old.ended).toBe("fenced");
  expect(warnings.filter(({ event }) => event === "node.fenced")).toMatchObject([
    { path: "shop", message: expect.stringContaining("a newer root") },
  ]);
});

it.each([0, 500])("does not delay a renewal at its successor by the backoff that it caused (%i)", async (laterMs) => {
  const world = new SimulatedWorld({ seed: 1 });
  const { logger } = recorder();
  const { clock, random, transport } = world.network.host("holder");
  const holder = createNode({ path: "shop.holder", transport, clock, random, logger });
  const calls = new HostCalls(holder, "shop");
  const { renew } = calls.contract;
  const answering = (status: string): Extras => ({ logger, requests: { [renew.command]: () => ({ status }) } });
  startRoot(world, 1, answering("unsure"));
  void holder.start();
  await world.run(3_000);
  let isAnswered = false;
  const renewal = { lease: "lease", told: 0, seen: [0, 0], wantedMs: 0, attachedBytesMax: 0 } as const;
  void calls.untilAnswered(renew, () => renewal, new AbortController()).then(() => (isAnswered = true));
  await world.run(3_000 + laterMs);
  expect(isAnswered).toBe(false);
  startRoot(world, 2, answering("gone"));
  expect(await world.until(() => isAnswered, { withinMs: 200 })).toBe(true);
});
