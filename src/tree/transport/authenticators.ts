/**
 * The authenticators of nats.js, which reject a seed with a line end and credentials from Windows, made to accept both.
 * A value in which no secret is found reaches nats.js unchanged, and nats.js reports what is wrong with it.
 */
import { types } from "node:util";
import * as nats from "@nats-io/transport-node";
import { jwtIn, seedIn } from "./login-files.js";

/**
 * Logs in with the content of a credentials file, which holds a JWT and its seed. Line ends, surrounding spaces and a byte
 * order mark do not matter. A function is called at each login.
 */
export function credsAuthenticator(creds: Uint8Array | (() => Uint8Array)): nats.Authenticator {
  return (nonce) => {
    const file = read(creds);
    try {
      // nats.js goes first, because it reads only the marked blocks. For a string, its TypeError could quote the secret.
      return nats.credsAuthenticator(typeof file === "string" ? Buffer.from(file) : file)(nonce);
    } catch (error) {
      const jwt = find(jwtIn, file);
      const seed = find(seedIn, file);
      if (jwt === undefined || seed === undefined) throw error;
      return nats.jwtAuthenticator(jwt, seed)(nonce);
    }
  };
}

/**
 * Logs in with the seed of an NKey, or the content of its file. Line ends, surrounding spaces and a byte order mark do not
 * matter. A function is called at each login.
 */
export function nkeyAuthenticator(seed?: Uint8Array | (() => Uint8Array)): nats.Authenticator {
  return nats.nkeyAuthenticator(seed && tidied(seedIn, seed));
}

/**
 * Logs in with a JWT, and with its seed unless the JWT is a bearer token. Line ends, surrounding spaces and a byte order
 * mark do not matter. A function is called at each login.
 */
export function jwtAuthenticator(
  jwt: string | (() => string),
  seed?: Uint8Array | (() => Uint8Array),
): nats.Authenticator {
  return nats.jwtAuthenticator(tidied(jwtIn, jwt), seed && tidied(seedIn, seed));
}

type Finder<Secret> = (file: Uint8Array | string) => Secret | undefined;

function tidied<Secret extends Uint8Array | string>(
  finder: Finder<Secret>,
  source: Secret | (() => Secret),
): () => Secret {
  return () => {
    const value = read(source);
    return find(finder, value) ?? value;
  };
}

function read<Value extends Uint8Array | string>(source: Value | (() => Value)): Value {
  return typeof source === "function" ? source() : source;
}

/** JavaScript callers pass more than the types allow, such as the `ArrayBuffer` of a response. */
function find<Secret>(finder: Finder<Secret>, value: unknown): Secret | undefined {
  if (types.isAnyArrayBuffer(value)) return finder(new Uint8Array(value));
  return typeof value === "string" || types.isUint8Array(value) ? finder(value) : undefined;
}
