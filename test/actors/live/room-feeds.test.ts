/** The feeds of rooms on narrow links, and without a root. */
import { expect, it } from "vitest";
import { liveActors } from "../../../src/actors/live/live.js";
import { createNode } from "../../../src/index.js";
import { slowLink } from "../../coordination/simulation/slow-link.js";
import { Cluster, range } from "../cluster/kit.js";
import { enter, member, say } from "./rooms-kit.js";

/** Replicas with one member each, which enter one after another. */
async function startLobby(bytesPerMs: number, count = 4) {
  const cluster = new Cluster({ isHosting: false });
  const replicas = [];
  for (const name of range(count).map((n) => `r${n}`)) {
    const node = cluster.world.process(name, (here) =>
      createNode({ path: `shop.${name}`, ...here, transport: slowLink(here.transport, here.clock, bytesPerMs) }),
    );
    await cluster.settle(node.until("SYNCHRONIZED"));
    const members = liveActors(node).of(member);
    await cluster.settle(members.count());
    const { heard } = await cluster.settle(enter(members, name));
    replicas.push({ heard, lobby: members.room("lobby") });
  }
  await cluster.world.run(1_000);
  return { world: cluster.world, replicas };
}

// Large answers outlasted their polls, and each repetition made the link's queue longer.
it("delivers a burst at nearly the speed of a narrow link", async () => {
  const { world, replicas } = await startLobby(250);
  // Three copies take twelve seconds.
  for (const n of range(100)) void replicas[0]?.lobby.broadcast(say(String(n).padEnd(10_000)));
  await world.run(14_000);
  for (const { heard } of replicas) expect(heard.map(Number)).toEqual(range(100));
});

// Each session allowed for the whole link, so together they filled it with copies.
it.each([5, 8])("delivers a burst to %i replicas that share a narrow link", async (followers) => {
  const { world, replicas } = await startLobby(250, followers + 1);
  for (const n of range(40)) void replicas[0]?.lobby.broadcast(say(String(n).padEnd(20_000)));
  const transferMs = (followers * 40 * 20_000) / 250;
  await world.run(1.3 * transferMs);
  for (const { heard } of replicas) expect(heard.map(Number)).toEqual(range(40));
});

// A poll that began before its direct route was ready stayed on the way through the root for five seconds.
it("delivers without the root a second after the feeds began", async () => {
  const { world, replicas } = await startLobby(Infinity);
  world.kill("shop");
  for (const { lobby } of replicas) await lobby.broadcast(say("hello"));
  await world.run(100);
  expect(replicas.map(({ heard }) => heard.length)).toEqual([4, 4, 4, 4]);
});
