// The order service's client for its payment, mail and shipping providers. Without PROVIDER_URL it only prints.
const { PROVIDER_URL } = process.env;

/** Calls a provider. A request can be repeated, so it carries an idempotency key. */
export async function provider(path: string, key: string, body: object, signal: AbortSignal): Promise<void> {
  if (!PROVIDER_URL) return console.log(path, body);
  const headers = { "content-type": "application/json", "idempotency-key": key };
  const response = await fetch(PROVIDER_URL + path, { method: "POST", headers, body: JSON.stringify(body), signal });
  if (!response.ok) throw new Error(`${path} answered ${response.status}`);
}
