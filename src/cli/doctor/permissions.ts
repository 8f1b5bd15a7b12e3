/**
 * Tries out which subjects the server refuses a user, without disturbing a tree that runs.
 *
 * nats-server checks the permission for a subject first, and then drops any message of a client whose reply subject is reserved.
 * So a probe with such a reply is judged, and never delivered.
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import { PermissionDeniedError } from "../../errors.js";
import type { NatsOptions } from "../../transport/connect-nats.js";
import type { NatsPermissions } from "../../transport/nats-permissions.js";
import { type Finding, judged } from "./finding.js";
import { openLine } from "./line.js";

const RESERVED_REPLY = "_R_.doctor";
/** Neither a frame nor JSON, should some server deliver it: an empty request would purge a stream. */
const PROBE = "fractal-tree doctor";

export async function checkPermissions(nats: NatsOptions, who: string, needed: NatsPermissions): Promise<Finding> {
  const refused = await refusedOf(nats, needed);
  const count = needed.publish.allow.length + needed.subscribe.allow.length;
  const found = `${count - refused.length} of the ${count} subjects of ${who} are allowed`;
  return judged("permissions", found, [refused.length > 0, "fail", `allow this user to ${refused.join(", ")}`]);
}

async function refusedOf(nats: NatsOptions, needed: NatsPermissions): Promise<readonly string[]> {
  const refusals = new Set<string>();
  const onError = (error: Error): void => {
    if (error instanceof PermissionDeniedError) refusals.add(`${error.operation} ${error.subject}`);
  };
  await using line = await openLine({ ...nats, onError });
  for (const subject of needed.publish.allow) line.connection.publish(oneOf(subject), PROBE, { reply: RESERVED_REPLY });
  for (const subject of needed.subscribe.allow) line.connection.subscribe(oneOf(subject), { callback: () => {} });
  await line.connection.flush();
  await nextTurn(); // the client hands on refusals by promises
  return (["publish", "subscribe"] as const).flatMap((operation) =>
    needed[operation].allow.map((subject) => `${operation} ${subject}`).filter((each) => refusals.has(oneOf(each))),
  );
}

/** A subject that only the pattern, or a wider one, allows. */
function oneOf(pattern: string): string {
  return pattern.replaceAll("*", "doctor").replace(">", "doctor.doctor");
}
