/** The reading of a durable actor whose snapshot cannot be decoded. */
import { expect, test } from "vitest";
import { createMachine } from "xstate";
import { shardOf } from "../../../machines/actors/placement.js";
import { actorKind, actors } from "../../../src/actors.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { Cluster } from "../../actors/cluster/kit.js";

test("it has no context, while an actor with an empty context has one", async () => {
  const cluster = new Cluster({});
  const kind = actorKind("till", createMachine({}));
  const node = cluster.node("host");
  await cluster.settle(node.until("SYNCHRONIZED"));
  const host = await cluster.settle(actors(node).host([kind], { state: cluster.state }));
  for (const id of ["whole", "damaged"]) await cluster.settle(actors(node).of(kind).create(id));
  await cluster.settle(host.stop());

  const store = await cluster.settle(cluster.state.open("till", { clock: node.clock, random: Math.random }));
  const shard = await cluster.settle(store.claim(shardOf("damaged", store.shards)));
  const rows = [...(await cluster.settle(shard.load(["damaged"], []))).actors.values()];
  await cluster.settle(shard.commit({ actors: rows.map((row) => ({ ...row, snapshot: new Uint8Array([0xc1, 2]) })) }));
  await cluster.settle(shard.release());

  await cluster.settle(actors(node).host([kind], { state: cluster.state }));
  const read = (id: string) => cluster.settle(new Observer(cluster.root).read("actor", { kind: "till", id }));
  expect(await read("damaged")).toMatchObject({ status: "paused", context: null });
  expect(await read("whole")).toMatchObject({ status: "active", context: { kind: "withheld" } });
});
