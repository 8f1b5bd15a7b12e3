/** Services whose options nobody has sized, each in a process of its own. */
import { connect } from "@nats-io/transport-node";
import { createNode } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { forkProgram, together } from "../harness/child-process.js";
import { createBroker } from "../peers/moleculer.js";
import type { Service } from "./open-loop.js";
import { DEADLINE_MS, type Place } from "./services.js";

export const CONNECTIONS = 10;
export const QUERY_MS = 100;
export const COMPUTE_MS = 20;

export const CAPACITIES = {
  "shared connections": (CONNECTIONS * 1_000) / QUERY_MS,
  "await and compute": 1_000 / COMPUTE_MS,
};
/** Handlers that fail once their call has timed out. The peers give a handler no signal. */
export const CAPACITIES_WITH_SIGNAL = {
  "obey their signal": CAPACITIES["shared connections"],
  "obey their signal on a pg pool": CAPACITIES["shared connections"],
};
export const CALLERS = { "fractal-tree": treeCaller, Moleculer: moleculerCaller, "NATS queue group": natsCaller };

export interface ServerInput extends Place {
  readonly library: keyof typeof CALLERS;
  readonly handlers: keyof typeof CAPACITIES | keyof typeof CAPACITIES_WITH_SIGNAL;
  /** Of the database behind a `pg` pool. */
  readonly connectionString?: string;
}

type Caller = Pick<Service, "call" | typeof Symbol.asyncDispose>;

export async function withDefaults(input: ServerInput): Promise<Service> {
  const server = forkProgram(new URL("default-server.ts", import.meta.url), input);
  await server.message();
  const caller = await CALLERS[input.library](input);
  const capacityPerSecond = { ...CAPACITIES, ...CAPACITIES_WITH_SIGNAL }[input.handlers];
  const limits = { capacityPerSecond, deadlineMs: DEADLINE_MS };
  return { ...limits, call: caller.call, ...together(server, caller) };
}

async function treeCaller({ servers, name }: Place): Promise<Caller> {
  const transport = await connectNats({ servers, tree: name });
  const shop = createNode({ path: "shop", transport, children: [{ id: "search" }], logger: "silent" });
  await shop.start();
  await shop.until("SYNCHRONIZED");
  return {
    call: () => shop.command("search", "work", null, { timeoutMs: DEADLINE_MS }),
    async [Symbol.asyncDispose]() {
      await shop.stop({ timeoutMs: DEADLINE_MS });
      await transport.close();
    },
  };
}

async function moleculerCaller({ servers, name }: Place): Promise<Caller> {
  const broker = createBroker(servers, "caller", { namespace: name, requestTimeout: DEADLINE_MS });
  await broker.start();
  await broker.waitForServices("search");
  return { call: () => broker.call("search.work", null), [Symbol.asyncDispose]: () => broker.stop() };
}

async function natsCaller({ servers, name }: Place): Promise<Caller> {
  const connection = await connect({ servers });
  const call = (): Promise<unknown> => connection.request(name, "", { timeout: DEADLINE_MS });
  return { call, [Symbol.asyncDispose]: () => connection.close() };
}
