/** What users do to a tree of machines: they change its plan, and make its machines send notes, finish and have troubles. */
import { parentPath } from "../../../src/tree/protocol/path.js";
import { isWithin } from "../fleet/plan.js";
import type { Plan } from "./plan.js";
import type { Run } from "./runs.js";
import type { MachineTree } from "./tree.js";

const IDS = ["a", "b", "c"];
const LISTED_MAX = 10;
/** How many levels of listed children a service may have. */
const LEVELS_MAX = 3;

export class Workload {
  /** The paths whose subtrees the users have stopped or replaced since the last call of `settled`. */
  readonly #touched = new Set<string>();
  readonly #tree: MachineTree;
  /** The last version of each path that has ever been listed. */
  readonly #versions = new Map<string, number>();
  #troubles = 0;

  constructor(tree: MachineTree) {
    this.#tree = tree;
  }

  /** The running machines that another machine lists. */
  get listed(): Run[] {
    return this.#tree.runs.running.filter(({ version }) => version > 0);
  }

  /** Call it when the tree has caught up with the plan. */
  settled(): void {
    this.#touched.clear();
  }

  hasTouched({ path }: Run): boolean {
    return [...this.#touched].some((top) => isWithin(path, top));
  }

  /** The paths that could be listed next. */
  vacancies(): string[] {
    const { plan, services } = this.#tree;
    const parents = [...services.map(({ path }) => path), ...Object.keys(plan)];
    const levelOf = (path: string): number => (path in plan ? 1 + levelOf(parentPath(path) ?? "") : 0);
    return parents
      .filter((parent) => levelOf(parent) < LEVELS_MAX)
      .flatMap((parent) => IDS.map((id) => `${parent}.${id}`))
      .filter((path) => !(path in plan));
  }

  /** Adds, removes or replaces a child. */
  changePlan(): void {
    const { dice, plan } = this.#tree;
    const paths = Object.keys(plan);
    if (dice.chance(1 - paths.length / LISTED_MAX) || paths.length < 4) this.list(dice.pick(this.vacancies()));
    else if (dice.chance(0.5)) this.list(dice.pick(paths));
    else this.#unlist(dice.pick(paths));
  }

  /** Lists a child, or changes its `args`. */
  list(path: string): void {
    const { plan, history } = this.#tree;
    const last = this.#versions.get(path) ?? 0;
    // A parent may never see a short absence, so only a child that is known to be gone returns with its old args.
    const isGone = last > 0 && !(path in plan) && !this.#touched.has(path);
    const version = isGone ? last : last + 1;
    history.note(`PLAN lists ${path}@${version}`);
    this.#versions.set(path, version);
    this.#touched.add(path);
    this.#tree.setPlan({ ...plan, [path]: version });
  }

  #unlist(top: string): void {
    const entries = Object.entries(this.#tree.plan);
    const rest: Plan = Object.fromEntries(entries.filter(([path]) => !isWithin(path, top)));
    this.#tree.history.note(`PLAN drops ${top}`);
    for (const [path] of entries) if (!(path in rest)) this.#touched.add(path);
    this.#tree.setPlan(rest);
  }

  /** Returns the run that is told to finish, if there is one. */
  finishOne(): Run | undefined {
    const [run] = this.#tree.dice.shuffled(this.listed);
    if (run === undefined) return undefined;
    this.#touched.add(run.path);
    this.#tree.tell(run, { type: "finish" });
    return run;
  }

  /** Gives a machine a trouble, or ends one. */
  toggleTrouble(): void {
    const { dice, runs, history } = this.#tree;
    const troubled = runs.running.filter(({ trouble }) => trouble !== null);
    const [run] = dice.shuffled(troubled.length > 0 && dice.chance(0.4) ? troubled : runs.running);
    if (run === undefined) return;
    const reason = run.trouble === null || dice.chance(0.2) ? `trouble ${++this.#troubles}` : null;
    history.note(`${run.name} has ${reason ?? "no trouble"}`);
    this.#tree.tell(run, { type: "trouble", reason });
  }

  /** Makes a few machines send bursts of notes. Returns the function that ends this. */
  keepSending(): () => void {
    const { dice, clock, plan, services } = this.#tree;
    const paths = [...services.map(({ path }) => path), ...Object.keys(plan)];
    // Repeats and overtaking need many notes between the same two nodes.
    const routes = Array.from({ length: 4 }, () => {
      const from = dice.pick(paths);
      return { from, to: dice.chance(0.3) ? (parentPath(from) ?? from) : dice.pick(paths) };
    });
    const burst = (): void => {
      timer = clock.setTimeout(burst, dice.durationMs(2_000));
      const { from, to } = dice.pick(routes);
      for (let left = dice.pick([1, 2, 4]); left > 0; left--)
        clock.setTimeout(() => this.send(from, to), dice.durationMs(20));
    };
    let timer = clock.setTimeout(burst, 0);
    return () => clock.clearTimeout(timer);
  }

  send(from: string, to: string): void {
    const { runs, dice } = this.#tree;
    const sender = runs.runningAt(from);
    const addressing = dice.pick(["nearest", "fullPath"]);
    if (sender !== undefined) this.#tree.tell(sender, { type: "send", to, addressing });
  }
}
