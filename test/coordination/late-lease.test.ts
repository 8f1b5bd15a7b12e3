/** A node that stops leaves nothing held, also under a lease that it has opened during the stop. */
import { expect, test } from "vitest";
import { actors } from "../../src/actors.js";
import { locks, stores } from "../../src/services.js";
import { Cluster, listKind } from "../actors/cluster/kit.js";
import { hostedTree } from "./kit.js";

test("a leased key that a stop hook puts ends with its node", async () => {
  const { world, a, b } = await hostedTree();
  const seen: unknown[] = [];
  a.onStop("read", async () => void seen.push(await stores(a).get("saved")));
  a.onStop("announce", () => stores(a).put("leaving", true, { isLeased: true }));
  a.onStop("save", () => stores(a).put("saved", 1));
  await world.settle(stores(a).put("started", 1));
  await world.settle(a.stop(), 500);
  expect(seen).toMatchObject([{ value: 1 }]);
  expect(await world.settle(stores(b).get("leaving"))).toBeNull();
});

test.each([
  { lease: "first", hasExpired: false },
  { lease: "next", hasExpired: true },
])("a lock whose $lease lease is still opening at the stop is free afterwards", async ({ hasExpired }) => {
  const { world, a, b } = await hostedTree();
  a.onStop("slow", () => new Promise<void>((resolve) => a.clock.setTimeout(resolve, 200)));
  a.onStop("save", () => stores(a).put("saved", 1));
  const own = locks(a);
  if (hasExpired) await world.settle(stores(a).put("started", 1));
  await world.run(60_000);
  let outcome: Promise<unknown> | undefined;
  a.onStop("acquire", () => void (outcome = own.acquire("x").catch((error: unknown) => error)));
  await world.settle(a.stop(), 500);
  await world.settle(locks(b).acquire("x"), 500);
  expect(await outcome).toMatchObject({ code: "NODE_ENDED" });
  expect(await world.settle(stores(b).get("saved"))).toMatchObject({ value: 1 });
});

test("durable actors are free at once after their host's stop hook has written to the store", async () => {
  const cluster = new Cluster();
  const old = cluster.node("old");
  old.onStop("save", () => stores(old).put("saved", 1));
  await cluster.settle(old.until("SYNCHRONIZED"));
  await cluster.settle(stores(old).put("started", 1));
  await cluster.settle(actors(old).host([listKind], { state: cluster.state }));
  const lists = actors(cluster.root).of(listKind);
  await cluster.settle(lists.create("one"));
  await cluster.host("next");
  await cluster.settle(old.stop());
  await cluster.settle(lists.send("one", { type: "add", n: 1 }), 500);
  expect(await cluster.settle(stores(cluster.root).get("saved"))).toMatchObject({ value: 1 });
});
