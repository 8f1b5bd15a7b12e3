/** Workstreams while processes of an earlier release and of this one share a tree and a target. */
import { expect, it, onTestFinished } from "vitest";
import type { RunningWorkstream } from "../../src/services.js";
import { loadRelease, PREVIOUS } from "../compat/releases.js";
import { startNatsServer } from "../support/nats-server.js";
import { filesIn, folderWith } from "../workstreams/kit.js";

/** A root of one release, and a node of the other. */
async function mixedTree(rootRelease: string, nodeRelease: string) {
  const server = await startNatsServer();
  onTestFinished(() => server.stop());
  const start = async (release: string, path: string) => {
    const api = await loadRelease(release);
    const transport = await api.connectNats({ servers: server.url, tree: "shop" });
    const node = api.createNode({ path, transport, ...(path === "shop" && api.hosting(api.memoryLog())) });
    onTestFinished(() => node.stop().then(() => transport.close()));
    await node.start();
    return api.workstreams(node);
  };
  return { root: await start(rootRelease, "shop"), node: await start(nodeRelease, "shop.a") };
}

const append = async ({ id, readFile, writeFile }: RunningWorkstream) =>
  writeFile("logs/x", (await readFile("logs/x")) + id);

it.each([
  ["current", "fb408a5"],
  ["current", PREVIOUS],
  [PREVIOUS, "current"],
  ["current", "13405a03"],
  ["current", "ffb50437"],
  ["current", "b4eaf577"],
  ["current", "e6e273f1"],
  ["current", "cc7d8752"],
  ["current", "e67a37e7"],
  ["current", "60b15800"],
  ["current", "d39edd44"],
  ["current", "ca6f2a5a"],
  ["current", "14d962d3"],
])("a group of a %s root passes files to and from a %s worker", async (rootRelease, nodeRelease) => {
  const [{ root, node }, target] = [await mixedTree(rootRelease, nodeRelease), await folderWith({ "logs/x": "" })];
  await Promise.all([root.work({ a: append, c: append }), node.work({ b: append, d: append })]);
  const streams = ["a", "b", "c", "d"].map((id, place, ids) => ({ id, dependencies: ids.slice(0, place).slice(-1) }));
  for (const [name, opener] of Object.entries({ root, node }))
    await (await opener.open(name, { target, streams })).converge();
  expect(await filesIn(target)).toEqual({ "logs/x": "abcdabcd" });
});

it("a worker of release fb408a5 gets no stream of a group with patterns", async () => {
  const [{ root, node }, target] = [await mixedTree("current", "fb408a5"), await folderWith()];
  await node.work({ a: () => "fb408a5" });
  const group = await root.open("g", { target, ignore: ["*.log"], streams: [{ id: "a" }] });
  await expect.poll(async () => (await group.status()).streams[0]?.explanation).toContain("workstreamPatterns");
  await root.work({ a: () => "current" });
  expect(await group.converge()).toEqual({ a: "current" });
});
