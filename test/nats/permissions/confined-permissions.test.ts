/** What a real server lets a user with `confined` permissions read. */
import { expect, test } from "vitest";
import { natsPermissions } from "../../../src/nats.js";
import { startNatsServer } from "../../support/servers/nats-server.js";
import { authorization, speaker, startTree, TREE } from "./permission-stage.js";

const config = authorization({
  hq: natsPermissions("hq", { tree: TREE }),
  site: natsPermissions("hq.s1", { tree: TREE, subtree: true, confined: true }),
});

test("a confined user is enough for an autonomous site and its children", async () => {
  await using server = await startNatsServer({ config });
  const nodes = [{ path: "hq" }, { path: "hq.s1", autonomous: true }, { path: "hq.s1.till" }];
  await using tree = await startTree(server, nodes, (path) => (path === "hq" ? "hq" : "site"));
  expect(tree.errors).toEqual([]);
});

test("a confined user cannot subscribe to the end notices of other nodes", async () => {
  await using server = await startNatsServer({ config });
  await using site = await speaker(server, "site");
  const [own, others] = [
    ["hq.s1", "hq.s1.till", "hq.s1.>"],
    [">", "hq", "hq.*", "hq.s2", "hq.s10"],
  ];
  for (const path of [...own, ...others]) site.connection.subscribe(`ft.${TREE}.end.${path}`, { callback: () => {} });
  await expect.poll(() => site.refused).toEqual(others.map((path) => `subscription ft.${TREE}.end.${path}`));
});
