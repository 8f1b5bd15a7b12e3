/** An operator, an account and users with JWTs, as a hosted NATS service issues them. */
import { nkeys } from "@nats-io/transport-node";

type KeyPair = ReturnType<typeof nkeys.createUser>;

export interface HostedAccount {
  /** The server's configuration: it trusts the operator and knows the account. */
  readonly config: string;
  /** Returns the text of a credentials file for a new user. `expiresAt` is in seconds since 1970. */
  creds(expiresAt?: number): string;
  /** The configuration with an account that has revoked all of its users. */
  readonly revokedConfig: string;
}

const UNLIMITED = { subs: -1, data: -1, payload: -1 };

/** `limits` are added to the account's claims, for example `{ tiered_limits: { R3: { disk_storage: 1e9 } } }`. */
export function hostedAccount(limits: object = {}): HostedAccount {
  const [operator, system, account] = [nkeys.createOperator(), nkeys.createAccount(), nkeys.createAccount()];
  const accountJwt = (key: KeyPair, more: object, revocations?: object): string =>
    jwt(operator, key, {
      nats: { type: "account", version: 2, limits: { ...UNLIMITED, conn: -1, ...more }, revocations },
    });
  const configWith = (
    revocations?: object,
  ): string => `operator: ${jwt(operator, operator, { nats: { type: "operator", version: 2 } })}
system_account: ${system.getPublicKey()}
resolver: MEMORY
resolver_preload {
  ${system.getPublicKey()}: ${accountJwt(system, {})}
  ${account.getPublicKey()}: ${accountJwt(account, limits, revocations)}
}`;
  return {
    config: configWith(),
    revokedConfig: configWith({ "*": 2 }),
    creds: (expiresAt) => credsOf(account, expiresAt),
  };
}

function credsOf(account: KeyPair, exp: number | undefined): string {
  const user = nkeys.createUser();
  return `-----BEGIN NATS USER JWT-----
${jwt(account, user, { exp, nats: { type: "user", version: 2, ...UNLIMITED } })}
------END NATS USER JWT------

-----BEGIN USER NKEY SEED-----
${Buffer.from(user.getSeed()).toString()}
------END USER NKEY SEED------
`;
}

function jwt(issuer: KeyPair, subject: KeyPair, claims: object): string {
  const header = { typ: "JWT", alg: "ed25519-nkey" };
  const body = { iat: 1, iss: issuer.getPublicKey(), sub: subject.getPublicKey(), name: "test", ...claims };
  const signed = [header, body].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
  return `${signed}.${Buffer.from(issuer.sign(Buffer.from(signed))).toString("base64url")}`;
}
