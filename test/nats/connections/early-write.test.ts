/** A large message leaves while its sender is still at work. */
import { connect } from "@nats-io/transport-node";
import { expect, test, vi } from "vitest";
import { natsTransport } from "../../../src/nats.js";
import { startNatsServer } from "../../support/servers/nats-server.js";

test("the client is told to write a large message at once, and a small one when it likes", async () => {
  await using server = await startNatsServer();
  const connection = await connect({ servers: server.url });
  const transport = natsTransport({ connection, tree: "t" });
  const flush = vi.spyOn(connection, "flush");
  transport.publish("t.small", new Uint8Array(1_000));
  expect(flush).not.toHaveBeenCalled();
  transport.publish("t.large", new Uint8Array(10_000));
  expect(flush).toHaveBeenCalledOnce();
  await transport.close();
  await connection.close();
});
