/** The `actor` commands with the NATS permissions that the manual prescribes. */
import { expect, it, onTestFinished } from "vitest";
import { createMachine } from "xstate";
import { actorKind, actors, memoryActors } from "../../src/actors.js";
import { createNode } from "../../src/index.js";
import { clientPermissions, connectNats } from "../../src/nats.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { runCli } from "./run-cli.js";

it("calls an actor's host without the permissions for direct routes", async () => {
  const permissions = clientPermissions({ tree: "shop", root: "shop", name: "cli" });
  const users = [
    { user: "app", password: "a" },
    { user: "cli", password: "c", permissions },
  ];
  const server = await startNatsServer({ config: `authorization ${JSON.stringify({ timeout: 30, users })}` });
  onTestFinished(() => server[Symbol.asyncDispose]());
  const transport = await connectNats({ servers: server.url, tree: "shop", user: "app", pass: "a" });
  onTestFinished(() => transport.close());
  await using root = createNode({ path: "shop", transport });
  await using host = createNode({ path: "shop.host", transport });
  await Promise.all([root.start(), host.start()]);
  await actors(host).host([actorKind("order", createMachine({}))], { state: memoryActors() });
  await actors(root).of("order").create("o-1");
  const flags = ["--tree", "shop", "--servers", server.url, "--user", "cli"];
  const run = await runCli(["actor", "send", "order", "o-1", "pay", ...flags], { env: { NATS_PASSWORD: "c" } });
  expect(run).toMatchObject({ code: 0, stderr: "" });
});
