/** Over a real server, this build works with the previous release, and stays apart from the former wire version. */
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { UPGRADE_STEP } from "../../src/base/upgrade-step.js";
import type { Release } from "../compat/entry-points.js";
import { FORMER_WIRE, loadRelease, PREVIOUS } from "../compat/releases.js";
import { PATIENCE_MS } from "../support/patience.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";

const [current, previous, former] = await Promise.all([
  loadRelease("current"),
  loadRelease(PREVIOUS),
  loadRelease(FORMER_WIRE),
]);

let server: NatsServer;
beforeAll(async () => void (server = await startNatsServer()));
afterAll(() => server.stop());

async function connect(release: Release, tree: string) {
  const transport = await release.connectNats({ servers: server.url, tree });
  onTestFinished(() => transport.close());
  const warnings: string[] = [];
  const warn = (_: object, message = ""): void => void warnings.push(message);
  return { warnings, options: { transport, logger: { debug() {}, info() {}, warn, error: warn } } };
}

async function startNode(release: Release, tree: string, path: string) {
  const { warnings, options } = await connect(release, tree);
  const node = release.createNode({ path, commands: { one: () => 1 }, ...options });
  onTestFinished(() => node.stop());
  await node.start();
  return { node, warnings };
}

/** Returns a function that starts one of a cluster's three members, always on the same folder. */
async function raftCluster(tree: string) {
  const folder = await mkdtemp(join(tmpdir(), "raft-versions-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const warnings: string[] = [];
  async function start(release: Release, member: string) {
    const { transport } = (await connect(release, tree)).options;
    const onWarning = ({ message }: Error): void => void warnings.push(message);
    const log = release.raftLog({ dir: join(folder, member), member, members: ["a", "b", "c"], transport, onWarning });
    onTestFinished(() => log.close());
    return log;
  }
  return { folder, warnings, start };
}

it.for([
  { tree: "previous-child", above: current, below: previous },
  { tree: "previous-parent", above: previous, below: current },
])("nodes of one wire version call each other in the tree $tree", async ({ tree, above, below }) => {
  const parent = await startNode(above, tree, "shop");
  const child = await startNode(below, tree, "shop.eu");
  await child.node.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
  expect([await parent.node.call("shop.eu", "one"), await child.node.call("shop", "one")]).toEqual([1, 1]);
});

it("a Raft member forms a majority with a member of the previous release, on that release's folder", async () => {
  const { start } = await raftCluster("previous-raft");
  const [a, b, c] = await Promise.all([start(previous, "a"), start(previous, "b"), start(previous, "c")]);
  await Promise.all([a.ready(), b.ready(), c.ready()]);
  await Promise.all([a.close(), b.close(), c.close()]);

  const mixed = await Promise.all([start(previous, "a"), start(current, "c")]);
  await expect(Promise.all(mixed.map((log) => log.ready()))).resolves.toHaveLength(2);
});

const OLD_CHILD = `it speaks wire version 4, and shop speaks 5; ${UPGRADE_STEP}`;
const OLD_PARENT = "it speaks protocol versions 5 to 5, and shop 1 to 4: update fractal-tree at shop";

it("a parent rejects an old child, and both say why", async () => {
  const parent = await startNode(current, "child", "shop");
  const child = await startNode(former, "child", "shop.eu");
  await expect.poll(() => child.warnings).toContain(`the parent shop refuses shop.eu: ${OLD_CHILD}`);
  expect(parent.warnings).toContain(`shop rejects the child eu: ${OLD_CHILD}`);
  expect([parent.node.children(), child.node.state]).toEqual([[], "DISCONNECTED"]);
});

it("a child does not join an old parent, and says why", async () => {
  const parent = await startNode(former, "parent", "shop");
  const child = await startNode(current, "parent", "shop.eu");
  await expect.poll(() => child.warnings).toContain(`the parent shop refuses shop.eu: ${OLD_PARENT}`);
  expect(child.node.health.why).toContain(OLD_PARENT);
  expect([parent.node.children(), child.node.state]).toEqual([[], "DISCONNECTED"]);
});

it.for([
  { tree: "old-client", root: current, caller: former, why: "it speaks wire version 4, and " },
  { tree: "old-root", root: former, caller: current, why: "it speaks protocol versions 5 to 5, and " },
])("a call fails with both versions in the tree $tree", async ({ tree, root, caller, why }) => {
  await startNode(root, tree, "shop");
  const { warnings, options } = await connect(caller, tree);
  await using client = caller.createClient({ root: "shop", name: "tool", ...options });
  await expect.poll(() => warnings.join()).toContain(why);
  await expect(client.call("shop", "one", null, { timeoutMs: 100 })).rejects.toThrow(why);
});

it("a Raft member stays apart from old members, and leaves its folder to their release", async () => {
  const { folder, warnings, start } = await raftCluster("raft");
  const members = await Promise.all(["a", "b", "c"].map((member) => start(former, member)));
  await Promise.all(members.map((log) => log.ready()));
  await members[2]?.close();

  const upgraded = await start(current, "c");
  const rejection = new RegExp(`Raft member c rejects [ab], whose frames have version 1, not 2; ${UPGRADE_STEP}`);
  await expect.poll(() => warnings.join("\n")).toMatch(rejection);
  await upgraded.close();
  expect((await readFile(join(folder, "c/wal"), "latin1")).slice(0, 4)).toBe("FTW\x01");
  await (await start(former, "c")).ready();
});
