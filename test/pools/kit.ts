/** A pool and its members, each in a process of its own, in virtual time. */
import {
  type CommandOptions,
  type Commands,
  type HandlerContext,
  type Node,
  pool,
  poolAt,
  type PoolOptions,
} from "../../src/index.js";
import { logbook, World, type WorldNodeOptions } from "../tree/node/kit.js";

const idOf = (path: string): string => path.split(".")[2] ?? "";

export class Stage extends World {
  shop: Node;
  readonly log = logbook();
  /** Ids of the members at which `work` began. */
  readonly runs: string[] = [];
  /** `work` takes as many milliseconds as its input says, and answers with the member's id. */
  readonly commands: Commands = {
    work: async (ms: number, { path }: HandlerContext) => {
      this.runs.push(idOf(path));
      if (ms > 0) await new Promise<void>((resolve) => void this.clock.setTimeout(resolve, ms));
      return idOf(path);
    },
  };

  constructor(options: PoolOptions = {}, shop: Partial<WorldNodeOptions> = {}) {
    super();
    this.shop = this.node({ path: "shop", children: [pool("orders", options)], logger: this.log.logger, ...shop });
  }

  member(id: string, options: Partial<WorldNodeOptions> = {}): Node {
    return this.node({ path: `shop.orders.${id}`, ...options, commands: { ...this.commands, ...options.commands } });
  }

  async join(id: string, options: Partial<WorldNodeOptions> = {}): Promise<Node> {
    const member = this.member(id, options);
    await this.up(this.shop, member);
    await this.run(1);
    return member;
  }

  /** Resolves to the id of the member that answered, or to status and code. */
  async work(ms = 0, options: CommandOptions = {}): Promise<string> {
    const outcome = await this.shop.tryCommand<string>("orders", "work", ms, options);
    return outcome.status === "completed" ? outcome.value : `${outcome.status} ${outcome.error.code}`;
  }

  /** So many calls, one after the other. */
  async inTurn(count: number, options: CommandOptions = {}): Promise<string[]> {
    const answers: string[] = [];
    while (answers.length < count) answers.push(await this.settle(this.work(0, options)));
    return answers;
  }

  all(...calls: readonly Promise<string>[]): Promise<string[]> {
    return this.settle(Promise.all(calls));
  }

  async states(): Promise<Record<string, string>> {
    const { members } = await this.settle(poolAt(this.shop, "shop.orders").status());
    return Object.fromEntries(members.map(({ id, state }) => [id, state]));
  }
}
