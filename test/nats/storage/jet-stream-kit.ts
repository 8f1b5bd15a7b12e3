/** Shared by the tests of JetStream set-ups: connections that close after each test, elections, and API requests. */
import type { NatsConnection } from "@nats-io/transport-node";
import { expect, onTestFinished, type TestContext, vi } from "vitest";
import type { Election, Term, Transport } from "../../../src/index.js";
import { connectNats, type NatsOptions } from "../../../src/nats.js";
import type { NatsServer } from "../../support/servers/nats-server.js";
import { PATIENCE_MS } from "../../support/patience.js";

export const QUICK = { silenceMs: 900 };

export type Test = Pick<TestContext, "onTestFinished">;

/** A concurrent test must pass its context. */
export async function connect(
  servers: NatsOptions["servers"],
  more: Partial<NatsOptions> = {},
  test: Test = { onTestFinished },
): Promise<Transport> {
  const transport = await connectNats({ servers, tree: "t", ...more });
  test.onTestFinished(() => transport.close());
  return transport;
}

export async function leads(election: Election): Promise<Term> {
  const { value } = await election.next();
  expect.assert(value !== undefined);
  return value;
}

export function set(term: Term, key: string, value: unknown): Promise<null> {
  return term.decide(() => ({ changes: [{ table: "t", key, value }], result: null }));
}

export function get(term: Term, key: string): Promise<unknown> {
  return term.decide((tables) => ({ result: tables.get("t", key) }));
}

export interface StreamInfo {
  readonly config: { readonly description?: string; readonly num_replicas: number };
  readonly state: { readonly first_seq: number; readonly last_seq: number; readonly consumer_count: number };
  readonly cluster?: { readonly leader?: string };
}

/** Sends a request to JetStream's API, as an operator's tool would. */
export async function ask(
  transport: Transport,
  what: string,
  body: object = {},
  timeout = PATIENCE_MS,
): Promise<StreamInfo> {
  const { connection } = transport as unknown as { readonly connection: NatsConnection };
  return (await connection.request(`$JS.API.${what}`, JSON.stringify(body), { timeout })).json();
}

/** Collects process warnings until the test ends. Returns a function that gives their text so far. */
export function warnings(): () => string {
  const warned = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => warned.mockRestore());
  return () => warned.mock.calls.map(([warning]) => String(warning)).join("\n");
}

export async function isAtLeast({ monitoringUrl }: NatsServer, version: string): Promise<boolean> {
  const varz = (await (await fetch(`${monitoringUrl}/varz`)).json()) as { readonly version: string };
  return varz.version.localeCompare(version, "en", { numeric: true }) >= 0;
}
