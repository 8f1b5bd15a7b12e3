/** What the tree and the incidents show of a singleton. */
import { expect, it } from "vitest";
import { createClient } from "../../../src/index.js";
import { singletonsRunningNowhere, stateOf, toneOfNode } from "../../../src/operations/observe/words.js";
import { nodeOperations } from "../../../src/inspection/operating/node-operations.js";
import type { Incident } from "../../../src/inspection/incident.js";
import { feedOf, Fleet, type Member, stateAt, threeReplicas } from "./singleton-fleet.js";

async function incidentsOfFeed(fleet: Fleet, { node }: Member): Promise<readonly Incident[]> {
  await fleet.world.run(3_000);
  const all = await fleet.settle(node.call("shop", nodeOperations.incidents.command, { path: "shop" }));
  return (all as Incident[]).filter(({ path }) => path.endsWith(".feed"));
}

it("marks where a singleton runs, and a standby as healthy, also after it has lost its lease", async () => {
  const { fleet, web, first, second } = await threeReplicas();
  const expectRoles = async (active: Member, standby: Member): Promise<void> => {
    await fleet.world.run(20_000);
    const rows = await fleet.settle(web.node.tree("shop"));
    expect(Object.fromEntries(rows.filter((row) => "singleton" in row).map((row) => [row.path, stateOf(row)]))).toEqual(
      {
        [feedOf(active)]: "SYNCHRONIZED (singleton)",
        [feedOf(standby)]: "STANDBY (singleton)",
      },
    );
    expect(rows.filter((row) => toneOfNode(row) !== "good" || row.problem !== "")).toEqual([]);
    expect(rows[0]?.available).toBe(rows[0]?.nodes);
    expect(singletonsRunningNowhere(rows)).toEqual([]);
  };
  await expectRoles(first, second);
  first.host.disconnect();
  await fleet.until(() => stateAt(second) === "running");
  first.host.reconnect();
  await expectRoles(second, first);
});

const moves = ["root", "member"].flatMap((role) => ["kill", "stop", "terminateChild"].map((how) => ({ role, how })));

it.for(moves)("records a move as an incident only after a failure: $how at a $role", async ({ role, how }) => {
  const fleet = new Fleet();
  if (role === "member") await fleet.start([]);
  const [first, second] = [await fleet.start(), await fleet.start()];
  if (how === "kill") fleet.kill(first);
  else await fleet.settle<unknown>(how === "stop" ? first.stop() : first.node.terminateChild("feed"));
  await fleet.until(() => stateAt(second) === "running");
  const move = { kind: "restart", path: feedOf(second), text: expect.stringContaining(first.node.path) };
  expect(await incidentsOfFeed(fleet, second)).toMatchObject(how === "kill" ? [move] : []);
});

it.for([
  ["restart", 8, "restarts on a standby"],
  ["stop", 2, "stays down"],
] as const)("reports a singleton that all replicas give up, with onFailure %s", async ([directive, crashes, words]) => {
  const { fleet, web } = await threeReplicas({ onFailure: () => directive });
  for (let runs = 1; runs <= crashes; runs++) {
    await fleet.until(() => fleet.runs.length === runs && fleet.latest.node.state === "SYNCHRONIZED");
    fleet.latest.node.fail("bad frame");
  }
  expect((await incidentsOfFeed(fleet, web)).filter(({ text }) => text.includes(words))).toHaveLength(2);
  const rows = await fleet.settle(web.node.tree("shop"));
  const withdrawn = { singleton: "withdrawn", problem: expect.stringContaining("bad frame") };
  expect(rows.filter(({ singleton }) => singleton)).toMatchObject([withdrawn, withdrawn]);
  expect(singletonsRunningNowhere(rows)).toEqual(["feed"]);
});

it("reports a singleton whose leader cannot start it", async () => {
  const fleet = new Fleet();
  const { node } = await fleet.start([fleet.feed({ start: () => new Promise(() => {}) })]);
  const rows = await fleet.settle(node.tree("shop"));
  expect(rows.filter(({ singleton }) => singleton)).toMatchObject([{ singleton: "active" }]);
  expect(singletonsRunningNowhere(rows)).toEqual(["feed"]);
});

it("lets an operator restart a singleton in place, and make a withdrawn replica stand again", async () => {
  const fleet = new Fleet();
  await fleet.start([]);
  const first = await fleet.start();
  const second = await fleet.start();
  const { transport, clock, random } = fleet.world.network.host("ops");
  const ops = createClient({ root: "shop", name: "ops", transport, clock, random });
  const restart = (member: Member) =>
    fleet.settle(ops.call(feedOf(member), nodeOperations.restart.command, { by: "ada" }));
  const { token } = fleet.latest;
  expect([await restart(first), await restart(second)]).toMatchObject([{ done: true }, { done: false }]);
  expect(fleet.runs.map((run) => run.token)).toEqual([token, token]);
  await fleet.settle(second.node.terminateChild("feed"));
  await fleet.settle(first.node.terminateChild("feed"));
  expect(await restart(second)).toMatchObject({ done: true });
  await fleet.until(() => stateAt(second) === "running", 100);
});
