/** Asks between connections of a real server. */
import { expect, it, onTestFinished } from "vitest";
import { actorKind, actors, memoryActors } from "../../src/actors.js";
import { liveActors } from "../../src/actors/live/live.js";
import { liveKind } from "../../src/app.js";
import { ask, createClient, createNode, machineAt, reply } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { askerOf, receiverOf, replyTo } from "../actors/asks/kit.js";
import { eventually } from "../support/eventually.js";
import { startNatsServer } from "../support/servers/nats-server.js";

it("answers a client from all three kinds, and a durable actor from a node", async () => {
  const server = await startNatsServer();
  const connect = () => connectNats({ servers: server.url, tree: "shop" });
  const [first, second, third] = await Promise.all([connect(), connect(), connect()]);
  onTestFinished(() => Promise.all([first.close(), second.close(), third.close()]).then(() => server.stop()));
  const machine = receiverOf([], { huge: { actions: reply(replyTo, () => "x".repeat(9_000_000)) } });
  const got: unknown[] = [];
  const [live, durable] = [liveKind("live", machine), actorKind("durable", machine)];
  const asker = actorKind("asker", askerOf(ask("shop.host"), got));
  await using root = createNode({ path: "shop", transport: first, logger: "silent" });
  await using host = createNode({ path: "shop.host", transport: second, logger: "silent", machine });
  await Promise.all([root.start(), host.start()]);
  await host.until("SYNCHRONIZED");
  await actors(root).host([durable, asker], { state: memoryActors({ shards: 1 }) });
  await liveActors(host).of(live).start("a");
  await using client = createClient({ root: "shop", name: "tool", transport: third, logger: "silent" });

  const askAll = (event: never): Promise<unknown>[] => [
    machineAt(client, "shop.host").ask(event),
    liveActors(client).of(live).ask("a", event),
    actors(client).of(durable).ask("a", event, { create: {} }),
  ];
  const ends = (type: string): Promise<unknown[]> =>
    Promise.all(askAll({ type, n: 2 } as never).map((end) => end.catch(({ code }: { code: string }) => code)));
  expect(await ends("double")).toEqual([4, 4, 4]);
  expect(await ends("never")).toEqual(["ASK_IGNORED", "ASK_IGNORED", "ASK_IGNORED"]);
  expect(await ends("huge")).toEqual(["ASK_FAILED", "ASK_FAILED", "ASK_FAILED"]);
  await actors(client)
    .of(asker)
    .send("a", { type: "go", input: { event: { type: "double", n: 3 } } }, { create: {} });
  await eventually(() => expect(got).toEqual([6]));
});
