/** Made-up secrets that every output must hide. `test/cli/secrets.test.ts` tries each on each output. */
import { HandlerError } from "../../src/index.js";

/** Every sample contains this. */
export const SECRET = "MADEUP234";

export const SECRET_TEXTS: readonly string[] = [
  `postgres://shop:${SECRET}@db.example/shop`,
  `postgres://shop:${SECRET}…`,
  `host=db password=${SECRET}`,
  `https://crm.example/v1?token=${SECRET}`,
  `/v1?a=1&api_key=${SECRET}`,
  `/maps?key=${SECRET}`,
  `/file?X-Amz-Signature=${SECRET}`,
  `Authorization: Basic ${SECRET}`,
  `Bearer ${SECRET}`,
  `x-api-key: ${SECRET}`,
  `deploy --token=${SECRET}`,
  `Command failed: deploy --password ${SECRET}`,
  `STRIPE_API_KEY=${SECRET}`,
  `client_secret=${SECRET}`,
  `got {"token":"${SECRET}"}.`,
  `got {"accessKey":"${SECRET}"}.`,
  `eyJhbGciOiJub25lIn0.e30.${SECRET}`,
  `SU${SECRET.padEnd(56, "A")}`,
  `-----BEGIN PRIVATE KEY-----\n${SECRET}\n-----END PRIVATE KEY-----`,
];

export const SECRET_FIELDS: Readonly<Record<string, unknown>> = {
  password: SECRET,
  passwordHash: SECRET,
  clientSecret: SECRET,
  Authorization: SECRET,
  "set-cookie": [SECRET],
  credential: SECRET,
  credentials: { pass: SECRET },
  apiKey: SECRET,
  accessKey: SECRET,
  private_key: SECRET,
  token: SECRET,
};

/** Text that resembles a secret, and must stay readable. */
export const HARMLESS_TEXTS: readonly string[] = [
  "shop.a holds it (exclusive, token 17)",
  "http://127.0.0.1:80/#/?token=abc",
  "https://shop.example/list?sort_key=price",
  "cannot reach postgres://db.example:54…",
];

/** Returns an error that has every sample in its message, cause and details. The message begins with `label`. */
export function errorWithSecrets(label: string): Error {
  const quoted = SECRET_TEXTS.join(" ");
  const details = { ...SECRET_FIELDS, id: quoted };
  const error = new HandlerError("UPSTREAM", { message: `${label} ${quoted}`, retryable: false, details });
  return Object.assign(error, { cause: new Error(quoted) });
}
