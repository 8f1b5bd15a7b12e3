/**
 * A connection that is closed for good. Its node stayed SYNCHRONIZED for ever: it had nobody to talk to, so that nothing told
 * it, and the process neither worked nor ended.
 */
import { connect } from "@nats-io/transport-node";
import { connect as connect2 } from "nats";
import { afterAll, afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { createNode, type Node } from "../../../src/index.js";
import { type NatsConnectionLike, natsTransport } from "../../../src/nats.js";
import { type NatsServer, startNatsServer } from "../../support/servers/nats-server.js";

interface Client {
  (options: {
    readonly servers: string;
    readonly user: string;
    readonly pass: string;
    readonly maxReconnectAttempts: number;
    readonly reconnectTimeWait: number;
  }): Promise<NatsConnectionLike & { close(): Promise<void> }>;
}

const secured = (password: string): string => `authorization { user: u, password: ${password} }`;

const warned = vi.spyOn(process, "emitWarning");
afterAll(() => warned.mockRestore());

describe.each<[string, Client]>([
  ["@nats-io/transport-node 3", connect],
  ["nats 2.29", connect2],
])("a node over a connection of %s", (_, open) => {
  let server: NatsServer;
  beforeEach(async () => {
    server = await startNatsServer({ config: secured("one") });
    warned.mockReset().mockReturnValue();
  });
  afterEach(() => server.stop());

  const dial = (maxReconnectAttempts: number) =>
    open({ servers: server.url, user: "u", pass: "one", maxReconnectAttempts, reconnectTimeWait: 10 });

  async function idle(connection: NatsConnectionLike): Promise<Node> {
    const node = createNode({ path: "idle", transport: natsTransport({ connection, tree: "t" }) });
    await node.start();
    return node;
  }

  test("ends when its owner closes it", async () => {
    const connection = await dial(-1);
    const node = await idle(connection);
    await connection.close();
    expect(await node.ended).toBe("transportClosed");
    expect(warned.mock.calls).toMatchObject([[expect.any(String), { code: "transport.closed" }]]);
    expect(() => natsTransport({ connection, tree: "t" })).toThrow(expect.objectContaining({ option: "connection" }));
  });

  test("ends, and says why, when the server refuses the client from now on", async () => {
    const node = await idle(await dial(-1));
    await server.restart({ config: secured("two") });
    expect(await node.ended).toBe("transportClosed");
    expect(warned.mock.calls).toMatchObject([[expect.any(String), { code: "transport.disconnected" }], [{}]]);
    expect(warned).toHaveBeenLastCalledWith(
      expect.objectContaining({ code: "TRANSPORT_CLOSED", message: expect.stringMatching(/authorization violation/i) }),
    );
  });

  test("ends, and says why, when the client has dialled in vain for as often as it may", async () => {
    const node = await idle(await dial(2));
    expect(warned.mock.calls).toMatchObject([
      [expect.stringContaining("maxReconnectAttempts: 2"), { code: "NATS_RECONNECT_LIMITED" }],
    ]);
    warned.mockClear();
    await server.kill();
    expect(await node.ended).toBe("transportClosed");
    expect(warned.mock.calls).toMatchObject([[expect.any(String), { code: "transport.disconnected" }], [{}]]);
    expect(warned).toHaveBeenLastCalledWith(
      expect.objectContaining({ message: expect.stringMatching(/connection.refused/i) }),
    );
  });
});
