/** Clients at a real server, each with the permissions of `clientPermissions` and no more. */
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { type Client, createClient, type HandlerContext, memoryLog } from "../../src/index.js";
import { clientPermissions } from "../../src/nats.js";
import { hosting } from "../../src/services.js";
import { CLIENT_USES } from "../coordination/client-uses.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import {
  authorization,
  eventually,
  type LiveTree,
  openAs,
  speaker,
  startTree,
  TREE,
  userForEach,
} from "./permissions/permission-stage.js";

const USERS = {
  ...userForEach(["shop", "shop.a", "shop.a.x"]),
  web: clientPermissions({ tree: TREE, root: "shop", name: "web" }),
  cli: clientPermissions({ tree: TREE, root: "shop", name: "cli", watch: ["shop.a.x"] }),
};
const commands = { who: (_: unknown, { caller }: HandlerContext) => caller };

let server: NatsServer;
let tree: LiveTree;
beforeAll(async () => {
  server = await startNatsServer({ config: authorization(USERS) });
  tree = await startTree(server, [
    { path: "shop", children: [{ id: "a" }], ...hosting(memoryLog()) },
    { path: "shop.a", children: [{ id: "x" }], commands },
    { path: "shop.a.x", version: "1.2" },
  ]);
});
afterAll(async () => {
  await tree[Symbol.asyncDispose]();
  await server.stop();
});

async function connect(name: string, user = name, errors = tree.errors): Promise<Client> {
  const transport = await openAs(server, user, (error) => errors.push(error));
  const client = createClient({ root: "shop", name, transport, commands });
  onTestFinished(() => client.stop({ timeoutMs: 200 }).then(() => transport.close()));
  return client;
}

test.each(Object.entries(CLIENT_USES))("replicas with one user use %s", async (_, use) => {
  await use(await connect("web"), await connect("web"));
  expect(tree.errors).toEqual([]);
});

test("a client calls, is called, follows the tree and watches", async () => {
  const cli = await connect("cli");
  using watch = cli.watch("shop.a.x");
  expect(await cli.call("shop.a", "who")).toBe(cli.path);
  expect(await tree.node("shop.a.x").call(cli.path, "who")).toBe("shop.a.x");
  using view = await cli.followTree("shop", { timeoutMs: PATIENCE_MS });
  expect(view.list()).toMatchObject([{ path: "shop" }, { serves: ["who"] }, { version: "1.2" }]);
  await tree.node("shop.a.x").stop();
  await eventually(() => view.rows.get("shop.a.x")?.link === "left", "the view shows it");
  expect(await watch.ended).toMatchObject({ kind: "normal" });
  expect(tree.errors).toEqual([]);
});

test("a client under another name than its user's is told what the server refuses", async () => {
  const errors: Error[] = [];
  const impostor = await connect("cli", "web", errors);
  await expect(impostor.ready({ timeoutMs: 50 })).rejects.toThrow(/clientPermissions/);
  await eventually(() => errors.some(({ message }) => message.includes("ask.shop.cli.")), "the refusal");
  expect(errors[0]).toMatchObject({ name: "PermissionDeniedError" });
});

test.each([
  [
    "web",
    ["ask.shop", "ask.shop.web.cli.x", "up.shop.b", "down.shop.a", "reply.shop", "reply.shop.web.x", "end.shop"],
    ["reply.shop.cli.*", "all.shop", "ask.shop.>"],
  ],
  ["shop.a", ["ask.shop.web.x", "reply.shop.web.x"], ["reply.shop.web.*"]],
])("the user %s can neither speak as others nor hear them", async (user, published, heard) => {
  await using forger = await speaker(server, user);
  for (const subject of published) forger.connection.publish(`ft.${TREE}.${subject}`);
  for (const subject of heard) forger.connection.subscribe(`ft.${TREE}.${subject}`, { callback: () => {} });
  await eventually(() => forger.refused.length >= published.length + heard.length, "all are refused");
  expect(forger.refused.map((line) => line.split(`ft.${TREE}.`)[1])).toEqual([...published, ...heard]);
});
