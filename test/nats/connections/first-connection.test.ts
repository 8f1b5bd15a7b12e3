/** Servers that are down when a service starts. */
import { connect as connect3 } from "@nats-io/transport-node";
import { connect as connect2 } from "nats";
import { expect, it, onTestFinished } from "vitest";
import { connectNats, natsTransport } from "../../../src/nats.js";
import { startNatsServer } from "../../support/servers/nats-server.js";
import { freePort } from "../../support/ports.js";
import { eventually } from "../permissions/permission-stage.js";

const tree = "shop";

it.each([
  ["3", connect3],
  ["2", connect2],
])("a client of version %s reconnects to a listed server that was down at first", async (_, connect) => {
  await using early = await startNatsServer();
  const port = await freePort();
  const servers = [`nats://127.0.0.1:${port}`, early.url];
  const connection = await connect({ servers, noRandomize: true, maxReconnectAttempts: -1, reconnectTimeWait: 20 });
  onTestFinished(() => connection.close());
  const transport = natsTransport({ connection, tree });
  await using late = await startNatsServer({ port });
  await early.kill();
  await expect.poll(() => transport.connected && connection.info?.port).toBe(late.port);
});

it("waitOnFirstConnect says once that it waits, and connects when the server starts", async () => {
  const port = await freePort();
  const messages: string[] = [];
  const onError = ({ message }: Error): void => void messages.push(message);
  const connecting = connectNats({
    servers: `nats://me:secret@127.0.0.1:${port}`,
    tree,
    waitOnFirstConnect: true,
    onError,
  });
  await eventually(() => messages.length > 0, "a report");
  await using server = await startNatsServer({ port });
  const transport = await connecting;
  expect(transport.connected).toBe(true);
  await transport.close();
  expect(messages).toEqual([
    expect.stringContaining(`waiting for the first connection: cannot reach NATS at ${server.url}`),
  ]);
});

it("a signal ends the wait with its reason", async () => {
  const stop = new AbortController();
  const reason = new Error("stopped");
  const options = { servers: `127.0.0.1:${await freePort()}`, tree, waitOnFirstConnect: true, signal: stop.signal };
  await expect(connectNats({ ...options, onError: () => stop.abort(reason) })).rejects.toBe(reason);
  await expect(connectNats(options)).rejects.toBe(reason);
});

it("waitOnFirstConnect does not wait for a server that rejects the credentials", async () => {
  await using server = await startNatsServer({ config: 'authorization { token: "right" }' });
  const connecting = connectNats({ servers: server.url, tree, token: "wrong", waitOnFirstConnect: true });
  await expect(connecting).rejects.toThrow("rejects the user, password or token");
});
