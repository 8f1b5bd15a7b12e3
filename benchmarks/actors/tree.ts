/** A tree over NATS: a root, hosts that share PostgreSQL, and a client that counts what was acknowledged. */
import { actors, postgresActors } from "fractal-tree/actors";
import { createClient, createNode, memoryLog, type Transport } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { hosting } from "fractal-tree/services";
import { order, type Orders, PATIENT, type Role, sendTo } from "./kit.js";
import { actorIds, cpuMicros, type Load, type Send, sendEvents } from "./load.js";

export interface TreeInput {
  readonly servers: string;
}

export interface HostInput extends TreeInput {
  readonly id: string;
  readonly connectionString: string;
  readonly shards: number;
}

export type CallerQuestion =
  | { readonly type: "measure"; readonly load: Load }
  /** Sends until `audit`. */
  | { readonly type: "begin" }
  /** Resolves when this many hosts own shards, and further events were acknowledged. */
  | { readonly type: "settle"; readonly hosts: number }
  | { readonly type: "audit" };

/** Each actor counts its events, and the client compares that with its own count of acknowledgements. */
export interface Audit {
  readonly events: number;
  readonly lost: number;
  readonly doubled: number;
  readonly failed: number;
  readonly longestMs: number;
}

const connect = ({ servers }: TreeInput): Promise<Transport> => connectNats({ servers, tree: "shop" });

export async function root(input: TreeInput): Promise<Role<object>> {
  const transport = await connect(input);
  const node = createNode({ path: "shop", transport, ...hosting(memoryLog()), ...PATIENT });
  await node.start();
  return {
    answer: () => ({ cpuMicros: cpuMicros() }),
    [Symbol.asyncDispose]: () => node.stop().then(() => transport.close()),
  };
}

export async function host(input: HostInput): Promise<Role<object>> {
  const { id, connectionString, shards } = input;
  const [transport, state] = [await connect(input), postgresActors({ connectionString, schema: "tree", shards })];
  const node = createNode({ path: `shop.${id}`, transport, ...PATIENT });
  await node.start();
  await actors(node).host([order], { state });
  return {
    answer: () => ({ cpuMicros: cpuMicros() }),
    [Symbol.asyncDispose]: async () => {
      await node.stop();
      await Promise.all([state.close(), transport.close()]);
    },
  };
}

export async function caller(input: TreeInput & { readonly inFlight: number }): Promise<Role<CallerQuestion>> {
  const transport = await connect(input);
  const client = createClient({ root: "shop", name: "load", transport, ...PATIENT });
  const orders = actors(client).of(order);
  await Promise.all(actorIds(input.inFlight).map((id) => orders.create(id)));
  const traffic = new AuditedTraffic(orders, actorIds(input.inFlight));
  const owners = async (): Promise<number> =>
    (await actors(client).kinds()).flatMap(({ hosts }) => hosts).filter(({ shards }) => shards.length > 0).length;
  return {
    answer: async (question) => {
      if (question.type === "measure") return sendEvents(sendTo(orders), question.load);
      if (question.type === "audit") return traffic.audit();
      if (question.type === "begin") await traffic.begin(input.inFlight);
      else for (await traffic.progress(); (await owners()) !== question.hosts;) await traffic.progress();
      return {};
    },
    [Symbol.asyncDispose]: async () => {
      await client[Symbol.asyncDispose]();
      await transport.close();
    },
  };
}

class AuditedTraffic {
  readonly #orders: Orders;
  readonly #ids: readonly string[];
  #expected = new Map<string, number>();
  #counts = { events: 0, failed: 0, longestMs: 0 };
  #running: Promise<void> | null = null;
  #isStopping = false;
  #onProgress: (() => void) | null = null;

  constructor(orders: Orders, ids: readonly string[]) {
    this.#orders = orders;
    this.#ids = ids;
  }

  async begin(inFlight: number): Promise<void> {
    this.#expected = await this.#stored();
    this.#counts = { events: 0, failed: 0, longestMs: 0 };
    this.#isStopping = false;
    const senders = Array.from({ length: inFlight }, (_, place) =>
      this.#ids.filter((_id, n) => n % inFlight === place),
    );
    this.#running = Promise.all(senders.map((ids) => this.#keepSending(ids))).then(() => {});
  }

  /** Resolves after as many further events as there are actors. */
  progress(): Promise<void> {
    const target = this.#counts.events + this.#ids.length;
    return new Promise((resolve) => (this.#onProgress = () => void (this.#counts.events >= target && resolve())));
  }

  async audit(): Promise<Audit> {
    this.#isStopping = true;
    await this.#running;
    let [lost, doubled] = [0, 0];
    for (const [id, stored] of await this.#stored()) {
      const surplus = stored - (this.#expected.get(id) ?? 0);
      lost += Math.max(0, -surplus);
      doubled += Math.max(0, surplus);
    }
    return { ...this.#counts, lost, doubled };
  }

  async #keepSending(ids: readonly string[]): Promise<void> {
    const send: Send = sendTo(this.#orders);
    for (let turn = 0; !this.#isStopping; turn++) {
      const [id = "", startMs] = [ids[turn % ids.length], performance.now()];
      await send(id, crypto.randomUUID()).then(
        () => void this.#expected.set(id, (this.#expected.get(id) ?? 0) + 1),
        () => void (this.#counts.failed += 1),
      );
      this.#counts.events += 1;
      this.#counts.longestMs = Math.max(this.#counts.longestMs, performance.now() - startMs);
      this.#onProgress?.();
    }
  }

  async #stored(): Promise<Map<string, number>> {
    const views = await Promise.all(this.#ids.map((id) => this.#orders.get(id)));
    return new Map(this.#ids.map((id, place) => [id, views[place]?.context.events ?? 0]));
  }
}
