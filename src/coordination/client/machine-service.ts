/** A machine of the user's own at the host of a tree, for any node of it. */
import type { LogMachine } from "../../../machines/state/log-machine.js";
import { callListener, surface } from "../../base/mishaps.js";
import { callable } from "../../base/option-checks.js";
import type { Endpoint } from "../../node-api/node.js";
import { answerOf } from "./answers.js";
import { clientOf, type HostWaitOptions, type ServiceClient, waitOf } from "./client.js";
import type { UsedLease } from "./used-lease.js";

/** One machine as a node uses it. */
export interface MachineService<Request, Answer, Told> extends Disposable {
  /** Aborts when the host may have ended what the machine keeps for this node; null before the first proposal. */
  readonly signal: AbortSignal | null;
  /**
   * Has the machine decide, under this node's lease: what it keeps for the node ends with that, which is renewed until `close`.
   *
   * @throws RequestRefusedError, LeaseLostError, NotHostedError, WaitTimeoutError; CommandError for what the machine throws
   */
  propose(request: Request, options?: HostWaitOptions): Promise<Answer>;
  /** Asks what changes nothing, without a lease. Throws as `propose` does. */
  ask(request: Request, options?: HostWaitOptions): Promise<Answer>;
  /** Calls back with each notice to this node, in order, each once. It replaces the listener before it. */
  onNotice(listener: (content: Told) => void): void;
  /** Nothing that the machine keeps for this node is needed any more. */
  close(): void;
}

/**
 * Uses a machine that `hosting(log, { machines: [machine] })` runs at the root.
 *
 * @example
 * ```ts
 * const counter: LogMachine<{ add: number }, number> = {
 *   name: "counter",
 *   version: 1,
 *   decide: (tables, { request }) => {
 *     const value = Number(tables.get("counts", "all") ?? 0) + request.add;
 *     return { changes: [{ table: "counts", key: "all", value }], answer: value };
 *   },
 *   left: () => ({}),
 *   rang: () => ({}),
 * };
 * const shop = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog(), { machines: [counter] }) });
 * await shop.start();
 * console.log(await useMachine(node, counter).propose({ add: 2 })); // any node of the tree
 * ```
 */
export function useMachine<Request, Answer, Told = never>(
  node: Endpoint,
  { name: service }: Pick<LogMachine<Request, Answer, Told>, "name" | "decide">,
): MachineService<Request, Answer, Told> {
  return new UsedMachine(clientOf(node), service);
}

class UsedMachine<Request, Answer, Told> implements MachineService<Request, Answer, Told> {
  readonly #client: ServiceClient;
  readonly #service: string;
  #lease: UsedLease | null = null;
  #letGo = (): void => {};

  constructor(client: ServiceClient, service: string) {
    this.#client = client;
    this.#service = service;
  }

  get signal(): AbortSignal | null {
    return this.#lease?.signal ?? null;
  }

  propose(request: Request, options?: HostWaitOptions): Promise<Answer> {
    return this.#client.within(waitOf(options), async (until) => {
      const lease = await this.#client.lease();
      if (lease !== this.#lease) this.#keep(lease);
      return answerOf(await lease.propose({ service: this.#service, request }, { until })) as Answer;
    });
  }

  async ask(request: Request, options?: HostWaitOptions): Promise<Answer> {
    return await this.#client.askWithin(waitOf(options), this.#service, request);
  }

  onNotice(listener: (content: Told) => void): void {
    callable("listener", listener);
    const complain = (thrown: unknown): void => surface(thrown, `a listener of the machine ${this.#service} failed`);
    this.#client.listen(this.#service, (content) => callListener(listener, content as Told, complain));
  }

  close(): void {
    this.#letGo();
    this.#lease = null;
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #keep(lease: UsedLease): void {
    this.#letGo();
    this.#lease = lease;
    this.#letGo = lease.keep();
  }
}
