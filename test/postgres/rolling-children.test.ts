/** Singletons and other children during a rolling deploy. */
import { createNode, type NodeFactory } from "fractal-tree";
import { actorKind, startApp } from "fractal-tree/app";
import { expect, test } from "vitest";
import { createMachine } from "xstate";
import { singletonsRunningNowhere } from "../../src/operations/observe/words.js";
import { PATIENCE_MS } from "../support/patience.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

test("a singleton moves, and its alias follows, under a root that does not declare it", async () => {
  await using postgres = await startPostgres(await findPostgres());
  const errors: string[] = [];
  const logger = { debug() {}, info() {}, warn() {}, error: (_: object, message: string) => errors.push(message) };
  const options = { name: "shop", storage: postgres.connectionString, failoverMs: PATIENCE_MS, logger };
  const tokens: number[] = [];
  const start: NodeFactory = ({ path, transport, token = 0 }) => {
    tokens.push(token);
    return createNode({ path, transport, commands: { where: () => path } });
  };
  const declaring = { ...options, children: [{ id: "feed", singleton: true, start }] };

  await using root = await startApp(options);
  await using first = await startApp(declaring);
  await using standby = await startApp(declaring);
  await using newest = await startApp(declaring);
  await using web = await startApp(options);
  const answers = async () =>
    new Set(await Promise.all([web, standby, newest].map(({ node }) => node.call("shop.feed", "where"))));
  expect(await answers()).toEqual(new Set([`${first.node.path}.feed`]));
  await expect(web.node.call("shop.fead", "where")).rejects.toMatchObject({ code: "UNKNOWN_CHILD" });
  const marks = async () => {
    const rows = await web.node.tree("shop");
    const roles = [first, standby, newest].map(
      ({ node }) => rows.find(({ path }) => path === `${node.path}.feed`)?.singleton,
    );
    return { roles, nowhere: singletonsRunningNowhere(rows) };
  };
  const patiently = { timeout: PATIENCE_MS };
  await expect.poll(marks, patiently).toEqual({ roles: ["active", "standby", "standby"], nowhere: [] });

  await first.stop();
  expect(await answers()).toEqual(new Set([`${newest.node.path}.feed`]));
  expect(tokens).toHaveLength(2);
  expect(tokens[1]).toBeGreaterThan(tokens[0] as number);

  await standby.node.terminateChild("feed");
  await newest.node.terminateChild("feed");
  await expect.poll(marks, patiently).toEqual({ roles: [undefined, "withdrawn", "withdrawn"], nowhere: ["feed"] });
  expect([root.isRoot, errors]).toEqual([true, []]);
});

test("a replica takes shards from another only when its children have started", async () => {
  await using postgres = await startPostgres(await findPostgres());
  const logger = { debug() {}, info() {}, warn() {}, error() {} };
  const options = { name: "shop", storage: postgres.connectionString, failoverMs: PATIENCE_MS, logger };
  const machine = createMachine({});
  await using old = await startApp({ ...options, actors: [actorKind("invoice", machine)] });
  const ownsShards = async () => (await old.actors.kinds())[0]?.hosts.filter(({ shards }) => shards.length > 0).length;
  const whileStarting: unknown[] = [];
  const start: NodeFactory = async ({ path, transport }) => {
    await Promise.all(Array.from({ length: 32 }, (_, n) => old.actors.of("invoice").create(`i${n}`)));
    whileStarting.push((await old.actors.kinds())[0]?.hosts.length, await ownsShards());
    return createNode({ path, transport });
  };
  const children = () => [{ id: "pdf", start, startTimeoutMs: PATIENCE_MS }];
  await using _ = await startApp({ ...options, actors: [actorKind("invoice", machine)], children });
  expect(whileStarting).toEqual([2, 1]);
  await expect.poll(ownsShards, { timeout: PATIENCE_MS }).toBe(2);
});
