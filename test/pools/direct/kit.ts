/** A direct pool, its members and a gateway, each in a process of its own, in virtual time. */
import {
  type Client,
  type ClientOptions,
  CommandError,
  type Endpoint,
  type Node,
  type PoolOptions,
} from "../../../src/index.js";
import type { Telemetry } from "../../../src/node-api/node.js";
import type { PathCallOptions } from "../../../src/tree/node/options/calls.js";
import { logbook, type Publication, type WorldNodeOptions } from "../../tree/node/kit.js";
import { Stage } from "../kit.js";

export const isDirect = ({ subject }: Publication): boolean => /^\w+\.\w+\.(to|from|members)\./.test(subject);

export class DirectStage extends Stage {
  /** For each call that ended at a measured caller: `direct`, the reason for the tree, or `none`. */
  readonly routes: string[] = [];
  readonly callerLog = logbook();
  readonly telemetry: Telemetry = {
    begin: ({ kind }) =>
      kind === "call"
        ? { end: ({ route, fallback }) => void this.routes.push(fallback ?? route ?? "none") }
        : undefined,
  };

  constructor(options: PoolOptions = {}, shop: Partial<WorldNodeOptions> = {}) {
    super({ direct: true, ...options }, shop);
  }

  gateway(options: Partial<ClientOptions> = {}): Client {
    return this.client({ telemetry: this.telemetry, logger: this.callerLog.logger, ...options });
  }

  /** Resolves to the id of the member that answered, or to status and code. */
  call(caller: Endpoint, ms = 0, options: PathCallOptions = {}, name = "work"): Promise<string> {
    return caller.call<string>("shop.orders", name, ms, options).catch((error: unknown) => {
      if (error instanceof CommandError) return `${error.status} ${error.code}`;
      throw error;
    });
  }

  async calls(caller: Endpoint, count: number, options: PathCallOptions = {}): Promise<string[]> {
    const answers: string[] = [];
    while (answers.length < count) answers.push(await this.settle(this.call(caller, 0, options)));
    return answers;
  }

  /** Lets the caller discover the route and open sessions, and forgets what that took. */
  async warmUp(caller: Endpoint, name = "work"): Promise<void> {
    for (let call = 0; call < 6; call++) {
      await this.settle(this.call(caller, 0, {}, name));
      await this.run(10);
    }
    this.routes.length = this.runs.length = 0;
  }

  /** Members with these ids, and a gateway whose calls go direct. */
  async open<const Ids extends readonly string[]>(
    ids: Ids,
    member: Partial<WorldNodeOptions> = {},
    caller: Partial<ClientOptions> = {},
  ): Promise<{ readonly gateway: Client } & Record<Ids[number], Node>> {
    const members: Record<string, Node> = {};
    for (const id of ids) members[id] = await this.join(id, member);
    const gateway = this.gateway(caller);
    await this.warmUp(gateway);
    return { ...(members as Record<Ids[number], Node>), gateway };
  }

  /** Kills the root and starts another one. */
  async replaceRoot(options: Partial<WorldNodeOptions>): Promise<void> {
    this.kill(this.shop);
    await this.run(100);
    this.shop = this.node({ path: "shop", ...options });
    await this.up(this.shop);
  }
}

export function tally(values: readonly string[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const value of values) counts[value] = (counts[value] ?? 0) + 1;
  return counts;
}
