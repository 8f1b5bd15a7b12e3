/** What all services of one node share: one lease, made for the first use, and the way of notices to them. */
import type { Told } from "../../../machines/leases/lease-tables.js";
import { NodeEndedError } from "../../errors.js";
import type { Endpoint } from "../../node/node.js";
import { clientContract, type Asked, type Outcome, type Telling } from "../host/host-contract.js";
import { HostCalls } from "./host-calls.js";
import { UsedLease } from "./used-lease.js";

/** The clients of one node, by the paths of their hosts. */
class Clients {
  readonly #node: Endpoint;
  readonly #root: string;
  readonly #byHost = new Map<string, ServiceClient>();

  constructor(node: Endpoint) {
    this.#node = node;
    this.#root = node.path.split(".", 1).join();
    node.serve(clientContract, {
      tell: (telling, { caller }) => this.#byHost.get(caller ?? this.#root)?.told(telling) ?? false,
    });
  }

  of(host = this.#root): ServiceClient {
    let client = this.#byHost.get(host);
    if (client === undefined) this.#byHost.set(host, (client = new ServiceClient(this.#node, host)));
    return client;
  }
}

const byNode = new WeakMap<Endpoint, Clients>();

/** `host` is a path; without one it is the root. */
export function clientOf(node: Endpoint, host?: string): ServiceClient {
  let clients = byNode.get(node);
  if (clients === undefined) byNode.set(node, (clients = new Clients(node)));
  return clients.of(host);
}

export class ServiceClient {
  readonly node: Endpoint;
  readonly #calls: HostCalls;
  readonly #listeners = new Map<string, (content: unknown) => void>();
  /** Aborts when the node ends. */
  readonly #over = new AbortController();
  #isLeaving = false;
  #attempt = 0;
  #lease: UsedLease | null = null;
  #opening: Promise<UsedLease> | null = null;

  constructor(node: Endpoint, host: string) {
    this.node = node;
    this.#calls = new HostCalls(node, host);
    node.onStop(host.includes(".") ? `services at ${host}` : "services", ({ signal }) => this.#leave(signal));
  }

  /** Notices for a service of this name go there. */
  listen(service: string, listener: (content: unknown) => void): void {
    this.#listeners.set(service, listener);
  }

  /** The present one, or another if that is lost. @throws NodeEndedError when the node ends; NotHostedError */
  lease(): Promise<UsedLease> {
    if (this.#isLeaving) return Promise.reject(this.#ended());
    if (this.#lease !== null && this.#lease.state !== "lost") return Promise.resolve(this.#lease);
    return (this.#opening ??= this.#open().finally(() => (this.#opening = null)));
  }

  /** Asks what changes nothing. */
  async ask(asked: Asked, signal: AbortSignal = this.#over.signal): Promise<Outcome> {
    return (await this.#calls.untilAnswered(this.#calls.contract.ask, () => asked, { signal })).answer;
  }

  async #open(): Promise<UsedLease> {
    for (;;) {
      const opening = { boot: this.node.boot, attempt: ++this.#attempt, wantedMs: this.#calls.leaseMs };
      const { signal } = this.#over;
      const { answer, sentMs } = await this.#calls.untilAnswered(this.#calls.contract.open, () => opening, { signal });
      if (answer.status === "gone") continue;
      const notified = ({ service, content }: Told): void => this.#listeners.get(service)?.(content);
      const port = { node: this.node, calls: this.#calls, notified };
      return (this.#lease = new UsedLease(port, { ...answer, sentMs }));
    }
  }

  /** Returns whether it is for the present lease. */
  told({ lease, notices, pushes }: Telling): boolean {
    if (this.#lease?.name !== lease) return false;
    this.#lease.tell(notices);
    for (const { service, content } of pushes) this.#listeners.get(service)?.(content);
    return true;
  }

  async #leave(signal: AbortSignal): Promise<void> {
    this.#isLeaving = true;
    const lease = this.#lease;
    if (lease !== null && lease.state !== "lost") {
      await lease.retire(this.#ended(), signal);
      lease.end("its node ends");
      const leaving = { lease: lease.name };
      const options = { signal: this.#over.signal, urgent: true, isLast: true };
      // Without a host that hears it the lease ends by itself.
      await this.#calls.untilAnswered(this.#calls.contract.leave, () => leaving, options).catch(() => {});
    }
    this.#over.abort(this.#ended());
  }

  #ended(): NodeEndedError {
    return new NodeEndedError(this.node.path, "create a new one");
  }
}
