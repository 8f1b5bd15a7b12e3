/** Proves that notifications arrive. Behind a pooler in transaction mode, `LISTEN` succeeds and then receives nothing. */
import { sleep } from "../../async/sleep.js";
import { StateManagerError } from "../../errors.js";
import type { Checkout } from "../../postgres/checkout.js";
import type { Connections } from "../../postgres/connections.js";
import { randomId } from "../../time/clock.js";
import { realClock } from "../../time/real-clock.js";
import { SILENCE_MS } from "./notify-link.js";

/** Meanwhile the listener is idle, so a pooler has no server connection for it. In milliseconds. */
const WAIT_MS = 1_000;

/** @throws StateManagerError, or the driver's error */
export async function probeListen(connections: Connections): Promise<void> {
  const channel = `ft_probe_${randomId(Math.random, 16)}`;
  const opened: Checkout[] = [];
  try {
    // A pooler hands a connection its own notification, so another one must send it.
    while (opened.length < 2) opened.push(await connections.open(SILENCE_MS));
    const [listener, sender] = opened as [Checkout, Checkout];
    const arrival = new AbortController();
    listener.connection.on("notification" as "error", () => arrival.abort());
    await listener.query(`listen ${channel}`);
    await sender.query(`notify ${channel}`);
    await sleep(realClock, WAIT_MS, arrival.signal);
    // A slow server sends the notification before this answer, and a broken connection fails as an outage.
    if (!arrival.signal.aborted) await listener.query("select");
    if (!arrival.signal.aborted) rejectPooler();
  } finally {
    for (const checkout of opened) checkout.release(true);
  }
}

function rejectPooler(): never {
  throw new StateManagerError(
    "notifications do not arrive on this PostgreSQL connection, as happens behind a pooler in transaction mode",
    "give a URL that bypasses the pooler (the option listenUrl of startApp), or use NATS",
  );
}
