/** How long calls wait when a host dies unannounced. */
import { expect, it } from "vitest";
import { actors } from "../../../src/actors.js";
import { Cluster, listKind, range } from "./kit.js";

// Calls used to wait for attempts of 2, 4 and 8 seconds on the dead host, although its shards had moved.
it.each([3_000, 6_500])("answers calls to a killed host within a second after its lease of %i ms", async (leaseMs) => {
  const cluster = new Cluster();
  for (const name of ["a", "b"]) await cluster.host(name, [listKind], { state: cluster.state, leaseMs });
  const lists = actors(cluster.client()).of(listKind);
  const ids = range(24).map((n) => `x${n}`);
  await cluster.settle(Promise.all(ids.map((id) => lists.create(id))));
  await cluster.world.run(1_000);
  cluster.world.kill("a");
  const sent = Promise.all(ids.map((id) => lists.send(id, { type: "add", n: 1 })));
  const answers = await cluster.settle(sent, leaseMs + 1_000);
  expect(answers.map(({ context }) => context.seen)).toEqual(ids.map(() => [1]));
});
