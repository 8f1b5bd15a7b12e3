/** Runs the tree of `plan.ts`, and checks what can be seen without asking: ends, epochs, handlers and the child's messages. */
import { type HandlerContext, type NodeOptions, type Transport } from "../../../src/index.js";
import { hosting, locks, stores, tasks } from "../../../src/services.js";
import { lastToken } from "../../../src/tree/protocol/path.js";
import {
  CALLABLE,
  EVERYTHING,
  type Grant,
  GrantModel,
  LEASE_MS,
  type Plan,
  REGION,
  regionGrant,
  ROOT,
  SECRET,
  siteGrant,
} from "./plan.js";
import type { Process, Stage } from "./stage.js";

/** How the faulty child's grant is withdrawn: by its parent in one of three ways, or by the root above its region. */
export type Withdrawal = "empty" | "missing" | "throws" | "above";

export const STOCK_MS = 200;
/** Several times as long as the calls of `useGrant` take in an idle tree. */
const SERVED_MS = 1_000;
/** More than the faulty child and the region may have in flight, and far fewer than a tight loop sends. */
const CONCURRENCY = 16;

export class Tree {
  readonly stage: Stage;
  readonly plan: Plan;
  readonly model: GrantModel;
  readonly faultyPath: string;
  readonly region: Process;
  /** The first stands beside the faulty child. */
  readonly siblings: readonly [neighbour: Process, ...others: Process[]];
  root: Process;
  faulty: Process;
  withdrawal: Withdrawal | null = null;
  readonly #isConfining: boolean;
  /** The ancestors' epochs when they had started. */
  readonly #epochs = new Map<Process, string>();

  constructor(stage: Stage, plan: Plan, isConfining: boolean) {
    this.stage = stage;
    this.plan = plan;
    this.model = new GrantModel(plan);
    this.faultyPath = `${plan.parent}.leeds`;
    this.#isConfining = isConfining;
    this.root = this.#spawnRoot();
    this.region = stage.spawn(REGION, () => ({
      ...this.#optionsOf(REGION),
      ...this.#confine((id) => this.#siteGrant(id)),
    }));
    const spawn = (path: string): Process => stage.spawn(path, () => this.#optionsOf(path));
    this.siblings = [spawn(`${plan.parent}.leeds2`), spawn(plan.parent === ROOT ? `${REGION}.hull` : CALLABLE)];
    if (plan.parent === ROOT) this.siblings = [...this.siblings, spawn(CALLABLE)];
    this.faulty = this.#spawnFaulty();
  }

  get parent(): Process {
    return this.plan.parent === ROOT ? this.root : this.region;
  }

  /** Waits until the siblings are served, and from then on expects the ancestors to stay as they are. */
  async settle(): Promise<void> {
    const { stage } = this;
    await stage.eventually("siblings-served", "the root starts", () => this.root.node.start());
    await stage.expect("siblings-served", "the root's worker", tasks(this.root.node).work({ sale: () => "booked" }));
    for (const sibling of this.siblings)
      await stage.eventually("siblings-served", sibling.node.path, () => this.useGrant(sibling));
    for (const ancestor of [this.root, this.region]) this.#epochs.set(ancestor, ancestor.node.epoch);
  }

  /** Kills the root. Another takes over on the same log. */
  async replaceRoot(): Promise<void> {
    this.checkAncestors();
    this.#epochs.clear();
    this.root.host.kill();
    this.root = this.#spawnRoot();
    await this.settle();
  }

  checkAncestors(): void {
    const { history } = this.stage;
    for (const { node, host } of [this.root, this.region, ...this.siblings])
      if (!host.isAlive) history.breaks("ancestors-stay", `${node.path} has ended`);
    for (const [{ node }, epoch] of this.#epochs)
      if (node.epoch !== epoch) history.breaks("ancestors-stay", `${node.path} left the epoch ${epoch}`);
  }

  /** Uses each kind of grant once, through the public clients. */
  async useGrant({ node }: Process): Promise<void> {
    const key = `flags/${lastToken(node.path)}`;
    const value = node.clock.now();
    await stores(node).put(key, value);
    if ((await stores(node).get(key))?.value !== value) throw new Error(`${key} has lost its value`);
    await stores(node).get("motd");
    await (await locks(node).acquire(key)).release();
    await (
      await tasks(node).create({ type: "sale" })
    ).result;
    await node.call(CALLABLE, "till");
  }

  async expectSiblingsServed(): Promise<void> {
    const uses = Promise.all(this.siblings.map((sibling) => this.useGrant(sibling)));
    await this.stage.expect("siblings-served", "the siblings' calls", uses, SERVED_MS);
  }

  expectChildServed(): Promise<void> {
    return this.stage.eventually("child-served", "the faulty child", async () => {
      await this.faulty.node.request("stock");
      await this.useGrant(this.faulty);
    });
  }

  #spawnRoot(): Process {
    return this.stage.spawn(ROOT, (host) => ({
      ...this.#optionsOf(ROOT),
      concurrency: CONCURRENCY,
      ...hosting(this.stage.logAt(host), { leaseMs: LEASE_MS }),
      ...this.#confine((id) => (id === "north" ? this.#regionGrant() : this.#siteGrant(id))),
    }));
  }

  /** It restarts when it has ended, because a copy of its parent can end it. */
  #spawnFaulty(): Process {
    const { wallSkewMs, clockRate, isAutonomous, grantsEverything } = this.plan;
    const faulty = this.stage.spawn(
      this.faultyPath,
      ({ transport }) => ({
        path: this.faultyPath,
        autonomous: isAutonomous,
        transport: this.#tapped(transport),
        ...(grantsEverything && this.#confine(() => EVERYTHING)),
      }),
      { wallSkewMs, clockRate },
    );
    faulty.host.onKilled(() => void this.stage.clock.setTimeout(() => (this.faulty = this.#spawnFaulty()), 100));
    return faulty;
  }

  /** Searches all that arrives, so that answers, notices, watches and assignments need no check of their own. */
  #tapped(transport: Transport): Transport {
    const subscribe: Transport["subscribe"] = (pattern, listener) =>
      transport.subscribe(pattern, (payload, subject) => {
        const text = Buffer.from(payload).toString("latin1");
        const rule = this.withdrawal === null ? "outside-hidden" : "withdrawn";
        if (text.includes(SECRET)) this.stage.history.breaks(rule, `the child got ${text.replaceAll(/[^ -~]+/g, " ")}`);
        listener(payload, subject);
      });
    return Object.create(transport, { subscribe: { value: subscribe } }) as Transport;
  }

  #optionsOf(path: string): Omit<NodeOptions, "transport"> {
    const guarded =
      (what: string, isGranted: boolean) =>
      (_input: unknown, { caller }: HandlerContext): void => {
        if (!isGranted) this.stage.history.breaks("outside-unchanged", `${what} ran at ${path} for ${caller}`);
      };
    const named = (name: string) => [name, guarded(name, this.model.allows(name, "requests"))] as const;
    const ofRoot = {
      stock: () => this.stage.sleep(STOCK_MS),
      ...Object.fromEntries(["payroll", "audit", "region"].map(named)),
    };
    const requests = path === ROOT ? ofRoot : Object.fromEntries([named("roster")]);
    return { path, commands: { till: guarded("till", path === CALLABLE) }, requests };
  }

  #confine(confine: (id: string) => Grant | "trusted" | undefined): Pick<NodeOptions, "confine"> {
    return this.#isConfining ? { confine } : {};
  }

  #siteGrant(id: string): Grant | undefined {
    if (id !== "leeds" || this.withdrawal === null || this.withdrawal === "above") return siteGrant(id, this.plan);
    if (this.withdrawal === "throws") throw new Error("the list of sites cannot be read");
    return this.withdrawal === "empty" ? {} : undefined;
  }

  #regionGrant(): Grant | "trusted" {
    if (this.plan.isRegionTrusted) return "trusted";
    return regionGrant(this.withdrawal === "above" ? ["leeds2", "hull"] : ["leeds", "leeds2", "hull"]);
  }
}
