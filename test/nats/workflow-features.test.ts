/** Waits, compensation and re-runs with the runs in a store whose log is in JetStream. */
import { afterAll, beforeAll, onTestFinished } from "vitest";
import { createNode } from "../../src/index.js";
import { connectNats, jetStreamLog } from "../../src/nats.js";
import { hosting } from "../../src/services.js";
import { storeState } from "../../src/workflows/state/store-state.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { openStore } from "../workflows/features/store-backend.js";
import { testFeatures } from "../workflows/features/suite.js";

let server: NatsServer;
let trees = 0;
beforeAll(async () => {
  server = await startNatsServer({ jetstream: true });
});
afterAll(() => server.stop());

testFeatures(async () => {
  const transport = await connectNats({ servers: server.url, tree: `t${++trees}` });
  const host = createNode({ path: "state", transport, ...hosting(jetStreamLog(transport)) });
  onTestFinished(async () => {
    await host.stop();
    await transport.close();
  });
  await host.start();
  return { ...(await openStore(host)), stateOf: () => storeState(host) };
});
