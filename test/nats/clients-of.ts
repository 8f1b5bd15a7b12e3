/** The three ways to a transport over NATS. A transport must come from the same copy of the package as its node. */
import { connect } from "@nats-io/transport-node";
import { connect as connectNats2 } from "nats";
import type * as nats from "../../src/nats.js";
import { PATIENCE_MS } from "../support/patience.js";
import type { Open } from "./nats-conformance.js";

/** How a user opens a connection that a supervisor can live with. */
function userOptions(url: string, name: string) {
  const { username, password, host } = new URL(url);
  return {
    servers: host,
    name,
    maxReconnectAttempts: -1,
    reconnectTimeWait: 100,
    timeout: PATIENCE_MS,
    ...(username !== "" && { user: username, pass: password }),
  };
}

type Clients = Readonly<Record<"default" | "nats2" | "nats3", Open>>;

export function clientsOf({ connectNats, natsTransport }: typeof nats): Clients {
  const openDefault: Open = async (url, name, settings) => {
    const transport = await connectNats({ servers: url, name, connectTimeoutMs: PATIENCE_MS, ...settings });
    return { transport, close: () => transport.close() };
  };

  const openUser3: Open = async (url, name, settings) => {
    const connection = await connect(userOptions(url, name));
    return closable(
      () => natsTransport({ connection, ...settings }),
      () => connection.close(),
    );
  };

  const openUser2: Open = async (url, name, settings) => {
    const connection = await connectNats2(userOptions(url, name));
    return closable(
      () => natsTransport({ connection, ...settings }),
      () => connection.close(),
    );
  };

  return { default: openDefault, nats2: openUser2, nats3: openUser3 };
}

async function closable(create: () => ReturnType<typeof nats.natsTransport>, close: () => Promise<void>) {
  try {
    const transport = create();
    return {
      transport,
      close: async () => {
        await transport.close();
        await close();
      },
    };
  } catch (error) {
    await close();
    throw error;
  }
}
