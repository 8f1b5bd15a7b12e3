/** Roots that follow each other faster than a tree allows it to rivals whom nobody has elected. */
import { expect, test } from "vitest";
import { createNode, elect } from "../../src/index.js";
import { hosting, locks } from "../../src/services.js";
import { seededRandom, SimulatedClock, SimulatedNetwork } from "../../src/testing/index.js";
import { type Connection, simulatedLog } from "../log/simulation/simulated-log.js";
import { SimulatedServer } from "../log/simulation/simulated-server.js";

// From the fourth in a minute on, children took it for a fight: they kept the deposed root, and each elected one ended.
test("each root that is cut off from its log is replaced, however often that happens", async () => {
  const [clock, random] = [new SimulatedClock(), seededRandom(1)];
  const network = new SimulatedNetwork({ clock, random });
  const server = new SimulatedServer(clock, random, { added: () => {}, cut: () => {} });
  server.isCalm = true;
  const holders: Connection[] = [];
  const stand = async (id: string): Promise<void> => {
    const host = network.host(id);
    const connection = { cutUntilMs: 0 };
    const log = simulatedLog(server, host, connection);
    const open: typeof log.open = (name, reader) =>
      log.open(name, {
        record: (bytes, sequence) => (connection.cutUntilMs === 0 ? reader.record(bytes, sequence) : undefined),
        caughtUp: (doubtMs) => reader.caughtUp(doubtMs),
        reset: (reason) => reader.reset(reason),
        failed: (error) => reader.failed(error),
      });
    for await (const term of elect("shop", { log: { ...log, open }, clock, random, id })) {
      holders.push(connection);
      const shop = createNode({ path: "shop", transport: host.transport, clock, random, ...hosting(term) });
      shop.on("node.fenced", () => {});
      await shop.start();
      await shop.ended;
    }
  };
  for (const id of "abcdefg") void stand(id);
  const leaf = createNode({ path: "shop.leaf", transport: network.host("leaf").transport, clock, random });
  await leaf.start();
  await clock.advance(5_000);
  for (let terms = 2; terms <= 7; terms++) {
    for (const connection of holders) connection.cutUntilMs = Infinity;
    let isAnswered = false;
    void locks(leaf)
      .list()
      .then(() => (isAnswered = true));
    await clock.runUntil(() => isAnswered || holders.length > terms, { withinMs: 10_000 });
    expect({ isAnswered, terms: holders.length }).toEqual({ isAnswered: true, terms });
    await clock.advance(2_000);
  }
});
