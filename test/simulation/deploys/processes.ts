/** Runs a program in simulated processes, and replaces one as a platform would. */
import { type Here, SimulatedWorld } from "fractal-tree/testing";
import type { Endpoint, Node } from "../../../src/index.js";
import type { Library } from "../releases/builds.js";
import { sleep } from "../releases/load.js";
import { SlowStorage } from "../releases/slow-storage.js";
import { Books } from "./books.js";
import { commandsOf, machineOf, type Surroundings } from "./machine.js";
import {
  CLIENT,
  type Flow,
  isReplaceable,
  parentOf,
  type Place,
  type Program,
  type Replacement,
  ROOT,
} from "./program.js";
import { Streams } from "./streams.js";

type TreeOptions = Parameters<Library["createNode"]>[0];

/** One start of a process that a deploy may replace, with the processes that it supervises. */
interface Boot {
  readonly name: string;
  node: Node | null;
  hasEnded: boolean;
  /** Its plain code makes no more requests, as when its HTTP server has stopped listening. */
  isClosed: boolean;
  /** Its requests that pass a pool. That may have no other member than this process, or stop with it. */
  poolRequests: number;
}

const STEP_MAX_MS = 30_000;
const PROBE_MS = 250;
/** A node learns of its parent's end, and a parent of its child's return, only after a message's way. */
const NEWS_MS = 10;

export class Processes {
  readonly world: SimulatedWorld;
  readonly books: Books;
  readonly streams: Streams;
  readonly #api: Library;
  readonly #program: Program;
  readonly #storage: SlowStorage;
  readonly #boots = new Map<Place, Boot>();
  #bootCount = 0;

  constructor(api: Library, program: Program, seed: number) {
    this.#api = api;
    this.#program = program;
    this.world = new SimulatedWorld({ seed });
    this.books = new Books(this.world.clock);
    this.streams = new Streams(api, this.books, this.world.clock, seed);
    this.#storage = new SlowStorage(api.memoryLog({ clock: this.world.clock }));
    for (const place of program.places.filter(isReplaceable)) this.#start(place);
    this.#startClient();
  }

  get areReady(): boolean {
    return Array.from(this.#boots.values()).every(({ node }) => node?.state === "SYNCHRONIZED");
  }

  /** Resolves when the predecessor has ended and the tree is whole again. */
  async replace({ place, afterMs, startsFirst, gapMs }: Replacement): Promise<void> {
    const { world, books } = this;
    const old = this.#boots.get(place) as Boot;
    await world.run(afterMs);
    books.note(`DEPLOY of ${old.name}: the successor starts ${startsFirst ? "first" : "last"}, ${gapMs} ms apart`);
    old.isClosed = true;
    await this.#until(() => old.poolRequests === 0, `the requests of ${old.name} have not ended`);
    if (startsFirst) this.#start(place);
    if (startsFirst) await world.run(gapMs);
    void old.node?.stop();
    await this.#until(() => old.hasEnded, `${old.name} has not ended`);
    if (!startsFirst) await world.run(gapMs);
    if (!startsFirst) this.#start(place);
    await world.run(NEWS_MS);
    await this.#until(() => this.areReady, `the tree is not ready after the deploy of ${old.name}`);
    await world.run(NEWS_MS);
  }

  async #until(condition: () => boolean, otherwise: string): Promise<void> {
    if (!(await this.world.until(condition, { withinMs: STEP_MAX_MS }))) this.books.harm("deploy-ends", otherwise);
  }

  #newBoot(id: string): Boot {
    return { name: `${id}-${++this.#bootCount}`, node: null, hasEnded: false, isClosed: false, poolRequests: 0 };
  }

  #start(place: Place): Boot {
    const boot = this.#newBoot(idOf(place.path));
    this.#boots.set(place, boot);
    boot.node = this.world.process(boot.name, (here) => this.#createNode(place, boot, here));
    void boot.node.ended.then(() => {
      boot.hasEnded = true;
      this.world.clock.setTimeout(() => this.world.kill(boot.name), 1);
    });
    return boot;
  }

  #startClient(): void {
    const boot = this.#newBoot(CLIENT);
    this.world.client(boot.name, (here) => {
      const client = this.#api.createClient({
        root: ROOT,
        name: CLIENT,
        ...here,
        logger: this.books.loggerOf(boot.name),
      });
      this.#runFlows(CLIENT, client, boot, here);
      return client;
    });
  }

  #createNode(place: Place, boot: Boot, here: Here): Node {
    const api = this.#api;
    const around = this.#surroundings(here);
    const children = this.#program.places.filter(({ path }) => parentOf(path) === place.path);
    const isHost = place.kind === "root" && this.#program.hasHosting;
    api.markAsOwn?.(here.transport);
    const node: Node = api.createNode({
      path: place.kind === "member" ? `${parentOf(place.path)}.${boot.name}` : place.path,
      ...here,
      logger: this.books.loggerOf(boot.name),
      commands: { ...commandsOf(around, () => node), ...this.streams.commandsOf(boot.name) },
      children: children.flatMap((child) => this.#specsOf(child, boot, here)),
      ...(place.hasMachine && { machine: machineOf(around, place) }),
      ...this.#listOf(children, around),
      ...(isHost && api.hosting(this.#storage.logOf(here.clock))),
    } as TreeOptions);
    this.#runFlows(place.path, node, boot, here);
    return node;
  }

  #surroundings({ clock }: Here): Surroundings {
    return { api: this.#api, program: this.#program, books: this.books, clock };
  }

  #specsOf(place: Place, boot: Boot, here: Here): readonly unknown[] {
    const id = idOf(place.path);
    if (place.kind === "pool") return [this.#api.pool(id)];
    if (place.kind === "declared") return [{ id, remote: true }];
    if (place.kind === "thread") return [{ id, start: () => this.#createNode(place, boot, here) }];
    return place.kind === "process"
      ? [{ id, start: this.world.starter((own) => this.#createNode(place, boot, own)) }]
      : [];
  }

  #listOf(children: readonly Place[], around: Surroundings): object {
    const place = children.find(({ kind }) => kind === "listed");
    if (place === undefined) return {};
    const list = [{ id: idOf(place.path) }];
    return {
      machineOptions: { children: () => list },
      supervision: { template: { machine: machineOf(around, place) } },
    };
  }

  /** Plain code begins a little after its node is ready, as a server behind a readiness probe does. */
  #runFlows(from: string, endpoint: Endpoint, boot: Boot, { clock }: Here): void {
    const isReady = (): boolean =>
      from === CLIENT || (boot.node?.health.ready === true && (endpoint as Node).health.ready);
    for (const [index, flow] of this.#program.flows.entries()) {
      if (flow.from !== from || !(flow.kind in REQUESTS || flow.kind === "stream")) continue;
      const loop = async (): Promise<void> => {
        while (!isReady() && !boot.isClosed) await sleep(clock, PROBE_MS);
        await sleep(clock, PROBE_MS);
        while (!boot.isClosed) {
          if (this.books.isOpen) this.#request(endpoint, boot, flow, index);
          await sleep(clock, this.books.isOpen ? flow.everyMs : 1_000);
        }
      };
      void loop();
    }
  }

  #request(endpoint: Endpoint, boot: Boot, flow: Flow, index: number): void {
    const { id, settle } = this.books.begins(`the ${flow.kind} of ${flow.from} to ${flow.to}`);
    const answer =
      flow.kind === "stream"
        ? this.streams.call(endpoint, boot.name, flow, id)
        : (REQUESTS[flow.kind]?.(this.#api, endpoint, flow.to, { id, flow: index }) as Promise<unknown>);
    const count = Number(
      this.#program.places.some(({ kind, path }) => kind === "pool" && [flow.to, flow.onward].includes(path)),
    );
    boot.poolRequests += count;
    void answer.then(settle, settle).then(() => (boot.poolRequests -= count));
  }
}

type MakeRequest = (
  api: Library,
  from: Endpoint,
  to: string,
  request: { id: number; flow: number },
) => Promise<unknown>;

const REQUESTS: Partial<Record<Flow["kind"], MakeRequest>> = {
  call: (_, from, to, request) => from.call(to, "work", request),
  plainAsk: (api, from, to, request) => api.machineAt(from, to).ask({ type: "question", ...request }),
  send: async (api, from, to, request) => {
    await api.machineAt(from, to).send({ type: "order", ...request });
    return request.id;
  },
};

function idOf(path: string): string {
  return path.slice(path.lastIndexOf(".") + 1);
}
