/** Proves that notifications arrive. Behind a pooler in transaction mode, `LISTEN` succeeds and then receives nothing. */
import { sleep } from "../../../base/async/sleep.js";
import { StateManagerError } from "../../../base/errors.js";
import type { Checkout } from "../../../base/postgres/checkout.js";
import { type Address, Connections } from "../../../base/postgres/connections.js";
import { randomId } from "../../../base/time/clock.js";
import { realClock } from "../../../base/time/real-clock.js";
import { SILENCE_MS } from "./notify-link.js";

/** Meanwhile the listener is idle, so a pooler has no server connection for it. In milliseconds. */
const WAIT_MS = 1_000;

/** @throws InvalidOptionError, StateManagerError */
export async function probeListen(address: Address, clientTimeoutMs?: number): Promise<void> {
  const connections = new Connections(address, clientTimeoutMs);
  if (await notificationArrives(connections, connections).finally(() => connections.close())) return;
  throw new StateManagerError(
    "notifications do not arrive on this PostgreSQL connection, as happens behind a pooler in transaction mode",
    "give a URL that bypasses the pooler (the option listenUrl of startApp), or use NATS",
  );
}

/** Sends one notification between two new connections. @throws StateManagerError */
export async function notificationArrives(from: Connections, to: Connections): Promise<boolean> {
  const channel = `ft_probe_${randomId(Math.random, 16)}`;
  // A pooler hands a connection its own notification, so another one must send it. Both log in at once.
  const sender = from.open(SILENCE_MS);
  const opened = sender.catch(() => null);
  const send = (): Promise<unknown> =>
    sender
      .then((checkout) => checkout.query(`notify ${channel}`))
      .catch((error: unknown) => Promise.reject(from.explain(error)));
  try {
    return await withConnection(to, (listener) => receives(listener, channel, send));
  } finally {
    (await opened)?.release(true);
  }
}

async function receives(listener: Checkout, channel: string, send: () => Promise<unknown>): Promise<boolean> {
  const arrival = new AbortController();
  listener.connection.on("notification" as "error", () => arrival.abort());
  await listener.query(`listen ${channel}`);
  await send();
  await sleep(realClock, WAIT_MS, arrival.signal);
  // A slow server sends the notification before this answer, and a broken connection fails as an outage.
  if (!arrival.signal.aborted) await listener.query("select");
  return arrival.signal.aborted;
}

/** Lends `work` a connection, and closes it afterwards. @throws StateManagerError */
export async function withConnection<Result>(
  connections: Connections,
  work: (checkout: Checkout) => Promise<Result>,
): Promise<Result> {
  try {
    const checkout = await connections.open(SILENCE_MS);
    return await work(checkout).finally(() => checkout.release(true));
  } catch (error) {
    throw connections.explain(error);
  }
}
