/** The authenticators of `fractal-tree/nats` log in to a server that demands them. */
import { nkeys } from "@nats-io/transport-node";
import { expect, it } from "vitest";
import * as nats from "../../src/nats.js";
import { hostedAccount } from "../support/nats-jwt.js";
import { startNatsServer } from "../support/nats-server.js";

const user = nkeys.createUser();
const hosted = hostedAccount();
const creds = hosted.creds();
const [jwt = "", seed = ""] = creds.match(/^(?:ey|SU)\S+/gm) ?? [];
const demanding = (rule: string): string => `authorization { timeout: 60, ${rule} }`;

it.each([
  ["a token", demanding("token: open"), nats.tokenAuthenticator("open")],
  ["a password", demanding("user: ann, password: open"), nats.usernamePasswordAuthenticator("ann", "open")],
  ["an NKey", demanding(`users: [{ nkey: ${user.getPublicKey()} }]`), nats.nkeyAuthenticator(user.getSeed())],
  ["a JWT", hosted.config, nats.jwtAuthenticator(jwt, Buffer.from(seed))],
  ["a credentials file", hosted.config, nats.credsAuthenticator(Buffer.from(creds))],
])("%s is accepted", async (_, config, authenticator) => {
  await using server = await startNatsServer({ config });
  const options = { servers: server.url, tree: "shop" };
  await expect(nats.connectNats(options)).rejects.toThrow(/authoriz|credentials/i);
  const transport = await nats.connectNats({ ...options, authenticator });
  await transport.close();
});
