/**
 * Measures how long a notification waits in the server. Transactions that notify commit one at a time, so each waits for
 * the disk writes of other programs' transactions. A plain statement has the same way to go, and does not wait.
 */
import type { SqlSession } from "../../base/postgres/session.js";
import { realClock } from "../../base/time/real-clock.js";
import { type Finding, judged } from "./finding.js";

const SAMPLES_MIN = 5;
const SAMPLES_MAX = 21;
const SAMPLING_MS = 3_000;
/** A call to another replica waits several times as long. */
const WAIT_MAX_MS = 10;

export const SLOW_NOTIFICATIONS_CURE =
  "other transactions that use NOTIFY, in any database of this server, delay the replicas' messages: move them to another server, or add NATS";

export async function checkNotifications(session: SqlSession): Promise<Finding> {
  const plainMs: number[] = [];
  const notifyMs: number[] = [];
  const untilMs = realClock.now() + SAMPLING_MS;
  while (plainMs.length < (realClock.now() < untilMs ? SAMPLES_MAX : SAMPLES_MIN)) {
    plainMs.push(await durationMsOf(session, "select"));
    notifyMs.push(await durationMsOf(session, "notify ft_probe_doctor"));
  }
  const usualMs = quantileOf(notifyMs, 0.5);
  // Against the slower of the plain statements, so that the network's jitter does not count as a wait.
  const isSlow = usualMs - quantileOf(plainMs, 0.9) > WAIT_MAX_MS;
  const times = `one takes ${usualMs.toFixed(1)} ms, and a plain statement ${quantileOf(plainMs, 0.5).toFixed(1)} ms`;
  const found = `notifications ${isSlow ? "are slow" : "arrive"}: ${times}`;
  return judged("notify", found, [isSlow, "warn", SLOW_NOTIFICATIONS_CURE]);
}

async function durationMsOf(session: SqlSession, statement: string): Promise<number> {
  const startMs = realClock.now();
  await session.query(statement);
  return realClock.now() - startMs;
}

function quantileOf(samples: readonly number[], share: number): number {
  return samples.toSorted((one, other) => one - other)[Math.floor(share * samples.length)] ?? 0;
}
