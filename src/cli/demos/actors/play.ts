/** The demo from start to end: a client fills and pays orders, two of three hosts are killed, and the journals are audited. */
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { actors, type ActorsOf } from "../../../actors.js";
import type { WaitOptions } from "../../../base/async/deadline.js";
import { createClient, createNode, type Endpoint, memoryLog, WaitTimeoutError } from "../../../index.js";
import { hosting } from "../../../services.js";
import { formatCount } from "../../format.js";
import type { Story } from "../agreement/story.js";
import { type Audit, audit, type OrderRecord } from "./audit.js";
import type { Cluster, DemoHost } from "./cluster.js";
import { DETECTION, PATIENCE_MS, ROOT } from "./host.js";
import { order, TIMERS } from "./order.js";

export interface ActorsResult extends Audit {
  readonly ok: boolean;
  readonly killed: number;
  readonly totalMs: number;
}

type Wait = Required<WaitOptions>;

const HOSTS = ["a", "b", "c"];
const ORDER_IDS = Array.from({ length: 100 }, (_, place) => `o-${place + 1}`);
const ITEMS = ["tea", "milk", "rice", "salt"];
/** How many orders the client works on at a time. */
const CONCURRENCY = 16;

export async function playActors(cluster: Cluster, story: Story, signal: AbortSignal): Promise<ActorsResult> {
  const { transport, storage } = cluster;
  const wait = { timeoutMs: PATIENCE_MS, signal };
  const common = { transport, shutdownTimeoutMs: 1_000, logger: "silent", ...DETECTION } as const;
  await using root = createNode({ path: ROOT, ...common, ...hosting(memoryLog()) });
  await root.start(wait);
  const hosts = new Map(HOSTS.map((name) => [`${ROOT}.${name}`, cluster.startHost(name)]));
  await using _ = {
    [Symbol.asyncDispose]: async () => void (await Promise.all(Array.from(hosts.values(), (host) => host.close()))),
  };
  await using client = createClient({ root: ROOT, name: "checkout", ...common });
  signal.throwIfAborted();
  await Promise.race([Promise.all(Array.from(hosts.values(), ({ ready }) => ready)), once(signal, "abort")]);
  await untilShared(client, wait);
  story.say(`${HOSTS.length} hosts share the orders, which are stored in ${storage}.`);
  return await new Checkout(client, hosts, story, wait).run();
}

async function untilShared(client: Endpoint, wait: Wait): Promise<void> {
  const deadlineMs = performance.now() + wait.timeoutMs;
  while (performance.now() < deadlineMs) {
    const [kind] = await actors(client).kinds(wait);
    if (kind?.hosts.filter(({ shards }) => shards.length > 0).length === HOSTS.length) return;
    await sleep(50, undefined, { signal: wait.signal });
  }
  throw new Error(`the hosts did not divide the shards within ${wait.timeoutMs} ms`);
}

/** The client's side of the demo. */
class Checkout {
  readonly #orders: ActorsOf<typeof order.machine>;
  readonly #hosts: ReadonlyMap<string, DemoHost>;
  readonly #story: Story;
  readonly #wait: Wait;
  readonly #acknowledged = new Map<string, string[]>(ORDER_IDS.map((id) => [id, []]));
  readonly #killed = new Set<string>();

  constructor(client: Endpoint, hosts: ReadonlyMap<string, DemoHost>, story: Story, wait: Wait) {
    this.#orders = actors(client).of(order);
    this.#hosts = hosts;
    this.#story = story;
    this.#wait = wait;
  }

  async run(): Promise<ActorsResult> {
    this.#story.say(`A client opens ${ORDER_IDS.length} orders and adds items. Each order sets a reminder timer.`);
    await this.#withKill((id) => this.#fill(id));
    this.#story.say("The client pays each order, which sets a timer for its shipment.");
    await this.#withKill((id) => this.#pay(id));
    this.#story.say("Every event is acknowledged. The client waits for the timers.");
    await Promise.all(ORDER_IDS.map((id) => this.#untilTimersFired(id)));
    const totals = audit(await Promise.all(ORDER_IDS.map((id) => this.#recordOf(id))));
    this.#story.say(`It has compared ${formatCount(totals.events)} acknowledged events with the stored journals.`);
    const ok = totals.lost === 0 && totals.doubled === 0;
    return { ok, ...totals, killed: this.#killed.size, totalMs: this.#story.elapsedMs };
  }

  /** Works through all orders. Halfway, the host of an order is killed while other calls are in flight. */
  async #withKill(work: (id: string) => Promise<void>): Promise<void> {
    const rest = ORDER_IDS.entries();
    const worker = async (): Promise<void> => {
      for (const [place, id] of rest) {
        await work(id);
        if (place === ORDER_IDS.length / 2) await this.#killHostOf(id);
      }
    };
    await Promise.all(Array.from({ length: CONCURRENCY }, worker));
  }

  async #killHostOf(id: string): Promise<void> {
    const { host: path, timers } = await this.#orders.explain(id, this.#wait);
    const host = this.#hosts.get(path);
    if (host === undefined) throw new Error(`${id} runs on the unknown host ${path}`);
    const how = await host.kill();
    this.#killed.add(path);
    this.#story.say(`${path} is killed (${how}). It ran ${id}; pending timers of that order: ${timers.length}.`);
    const moved = await this.#orders.explain(id, this.#wait);
    this.#story.say(`${id} continues on ${moved.host}.`);
  }

  async #fill(id: string): Promise<void> {
    await this.#orders.create(id, undefined, this.#wait);
    for (const item of ITEMS) {
      await this.#orders.send(id, { type: "add", item }, this.#wait);
      this.#acknowledged.get(id)?.push(item);
    }
  }

  async #pay(id: string): Promise<void> {
    await this.#orders.send(id, { type: "pay" }, this.#wait);
    this.#acknowledged.get(id)?.push("payment");
  }

  /** A timer that does not fire in time is left for the audit to count as lost. */
  async #untilTimersFired(id: string): Promise<void> {
    try {
      await this.#orders.until(id, ({ context }) => TIMERS.every((each) => context.journal.includes(each)), this.#wait);
    } catch (error) {
      if (!(error instanceof WaitTimeoutError)) throw error;
    }
  }

  async #recordOf(id: string): Promise<OrderRecord> {
    const view = await this.#orders.get(id, this.#wait);
    return { acknowledged: this.#acknowledged.get(id) ?? [], journal: view?.context.journal ?? [] };
  }
}
