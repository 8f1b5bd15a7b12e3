import type { PeerCertificate } from "node:tls";
import { expect, test } from "vitest";
import { identityOf } from "../../../src/tree/transport/server-identity.js";

const FOR_LOCALHOST = { subject: { CN: "localhost" }, subjectaltname: "DNS:localhost" } as PeerCertificate;

test.each([
  ["127.0.0.1", true],
  ["::ffff:7f00:1", true],
  ["::ffff:c000:201", false],
  ["::ffff:7f:1", false],
])("a certificate for localhost is valid at %s: %s", (hostname, isValid) => {
  const { checkServerIdentity } = identityOf({ hostname, port: 4_222 }, [], {});
  expect.assert(checkServerIdentity !== undefined);
  expect(checkServerIdentity(hostname, FOR_LOCALHOST) === undefined).toBe(isValid);
});
