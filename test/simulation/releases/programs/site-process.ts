/** One process of a `sites` program that runs the site, and the record of what its workers have done. */
import type { Here } from "fractal-tree/testing";
import type { ChildSpec, Node, Starter } from "../../../../src/index.js";
import type { Deployment, OptionsOfNode } from "../deployment.js";
import { sleep } from "../load.js";
import type { Effects } from "../measures.js";
import { GROUP, SITE, type SitesProgram, type Worker } from "./sites.js";

/** What workers have done. */
export interface Activity {
  documents: number;
  handlers: number;
}

export class SiteProcess {
  readonly name: string;
  readonly activity: Activity = { documents: 0, handlers: 0 };
  /** Resolves when the root has first accepted this process, and its workers run. */
  readonly ready: Promise<void>;
  readonly #deployment: Deployment;
  readonly #program: SitesProgram;
  readonly #effects: Effects;
  /** The latest node at each path, from the site down. */
  readonly #nodes = new Map<string, Node>();
  readonly #endedNodes = new WeakSet<Node>();
  #lastDocument = 0;
  #isSteering = true;

  /** Starts the process. `effects` gets the load's calls. */
  constructor(name: string, deployment: Deployment, program: SitesProgram, effects: Effects) {
    this.name = name;
    this.#deployment = deployment;
    this.#program = program;
    this.#effects = effects;
    this.ready = new Promise((resolve) => {
      deployment.add(name, {
        node: () => ({ path: SITE, ...program.treeOptions, ...program.siteOptions, children: this.#children() }),
        main: async (node, here) => {
          this.#track(node);
          node.until("SYNCHRONIZED").then(() => resolve(), ignore);
          await this.#steer(node, here);
        },
      });
    });
  }

  /** Ends the site's own documents and calls. */
  stopSteering(): void {
    this.#isSteering = false;
  }

  hasLatestDocument({ path }: Worker): boolean {
    return this.#nodes.get(path)?.synced?.document === this.#lastDocument;
  }

  /** Returns a function that tells whether the node that is now at `path` still runs. */
  lifeOf(path: string): () => boolean {
    const node = this.#nodes.get(path);
    const hasProcess = this.#program.workers.some((worker) => worker.path === path && worker.hasProcess);
    const host = this.#deployment.world.host(hasProcess ? path : this.name);
    return () => node !== undefined && host.isAlive && !this.#endedNodes.has(node);
  }

  async #steer(site: Node, { clock }: Here): Promise<void> {
    const { tickMs, workers, timeoutMs } = this.#program;
    while (this.#isSteering && !this.#endedNodes.has(site)) {
      site.synchronize(++this.#lastDocument);
      if (tickMs === null) return;
      for (const { path } of workers) site.call(path, "adjust", null, { timeoutMs }).catch(ignore);
      await sleep(clock, tickMs);
    }
  }

  #children(): ChildSpec[] {
    const specsBelow = (parent: string): ChildSpec[] =>
      this.#program.workers.filter(({ path }) => parentOf(path) === parent).map((worker) => this.#workerSpec(worker));
    const grouped = specsBelow(GROUP);
    const start = (here: Here): Node => {
      const group = this.#createBelow(here, { path: GROUP, children: grouped });
      group.on("sync.received", ({ document }) => void group.synchronize(document));
      return group;
    };
    return [...specsBelow(SITE), ...(grouped.length === 0 ? [] : [{ id: idOf(GROUP), start }])];
  }

  #workerSpec({ path, hasProcess }: Worker): ChildSpec {
    const start = (here: Here): Node => {
      const adjust = (): void => void this.activity.handlers++;
      const work = (number: number): Promise<void> => {
        this.activity.handlers++;
        this.#effects.record(number);
        return sleep(here.clock, this.#program.handlerMs);
      };
      const worker = this.#createBelow(here, { path, commands: { adjust, work } });
      worker.on("sync.received", () => void this.activity.documents++);
      return worker;
    };
    return { id: idOf(path), start: hasProcess ? this.#inOwnProcess(start) : start };
  }

  /** The simulator ends a child's process with its supervisor's only if the supervisor is that process's highest node. */
  #inOwnProcess(start: (here: Here) => Node): Starter {
    const { world } = this.#deployment;
    return world.starter((here, { path }) => {
      const siteHost = world.host(this.name);
      here.clock.defer(() => {
        const host = world.host(path);
        siteHost.onKilled(() => host.kill());
      });
      return start(here);
    });
  }

  #createBelow({ transport, clock }: Here, options: OptionsOfNode): Node {
    const { treeOptions, siteOptions, sharesOptions } = this.#program;
    const here = { transport, clock, random: Math.random };
    const node = this.#deployment.createNode(here, {
      ...treeOptions,
      ...(sharesOptions ? siteOptions : {}),
      ...options,
    });
    this.#track(node);
    return node;
  }

  #track(node: Node): void {
    this.#nodes.set(node.path, node);
    void node.ended.then(() => this.#endedNodes.add(node));
  }
}

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf("."));
}

function idOf(path: string): string {
  return path.slice(path.lastIndexOf(".") + 1);
}

function ignore(): void {}
