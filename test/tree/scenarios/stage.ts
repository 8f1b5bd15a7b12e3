/** Plays the steps of a scenario in virtual time. */
import { type Commands, createNode, type Node, type NodeOptions } from "../../../src/index.js";
import { lastToken, parentPath } from "../../../src/tree/protocol/path.js";
import { type Here, SimulatedWorld } from "../../../src/testing/index.js";
import { Trace } from "./trace.js";

/** Virtual time that a step may take. */
const PATIENCE_MS = 120_000;

/** Options as a scenario writes them: a child that its parent starts has `"start": true`. */
type WrittenOptions = Omit<NodeOptions, "path" | "transport" | "children"> & {
  readonly children?: readonly { readonly id: string; readonly start?: true }[];
};

type Act = (...words: string[]) => unknown;

export class Stage {
  readonly #world = new SimulatedWorld({ seed: 1, network: { minDelayMs: 1, maxDelayMs: 1 } });
  readonly #trace = new Trace(this.#world.clock);
  /** How many processes of a path were started. */
  readonly #processes = new Map<string, number>();

  /** Carries out one step; returns what happened meanwhile. */
  async play(step: string): Promise<readonly string[]> {
    for (const [pattern, act] of this.#steps) {
      const [whole, ...words] = pattern.exec(step) ?? [];
      if (whole === undefined) continue;
      this.#trace.begin();
      await act(...words);
      return this.#trace.end();
    }
    throw new Error(`no step is written like this: ${step}`);
  }

  /** What a scenario can say. */
  readonly #steps: readonly (readonly [RegExp, Act])[] = [
    [/^given (.+)$/, (paths = "") => this.#given(paths.split(/, | and /))],
    [/^start (\S+)(?: (\{.*))?$/, (path = "", options = "{}") => this.#start(path, parse(options) as WrittenOptions)],
    [/^wait until (\S+) is (\w+)$/, (path = "", state) => this.#until(() => this.#world.node(path).state === state)],
    [/^wait (\S+) s$/, (seconds) => this.#world.run(Number(seconds) * 1_000)],
    [/^command (\S+) (\S+) (\S+)(?: (.+))?$/, (...words) => this.#untilDone(this.#command(...words))],
    [/^begin command (\S+) (\S+) (\S+)(?: (.+))?$/, (...words) => void this.#command(...words)],
    [/^request (\S+) (\S+)(?: (.+))?$/, (...words) => this.#untilDone(this.#request(...words))],
    [/^synchronize (\S+) (.+)$/, (path = "", document = "") => this.#world.node(path).synchronize(parse(document))],
    [/^lose the next (\S+) of (\S+)$/, (kind = "", sender = "") => this.#trace.lose(kind, sender)],
    [/^kill (\S+)$/, (path = "") => this.#world.kill(path)],
    [/^block (\S+) for (\S+) s$/, (path = "", seconds) => this.#world.host(path).pause(Number(seconds) * 1_000)],
    [/^disconnect (\S+)$/, (path = "") => this.#world.host(path).disconnect()],
    [/^reconnect (\S+)$/, (path = "") => this.#world.host(path).reconnect()],
    [/^stop (\S+)$/, (path = "") => this.#untilDone(this.#world.node(path).stop())],
    [/^shut down (\S+)$/, (path = "") => this.#untilDone(this.#world.node(path).shutdownTree())],
    [/^show signs of life$/, () => (this.#trace.words.showsSigns = true)],
  ];

  /** Starts a tree and tells nothing of it: how that goes is a scenario of its own. */
  async #given(paths: readonly string[]): Promise<void> {
    for (const path of paths) {
      const children = paths.filter((other) => parentPath(other) === path).map((child) => ({ id: lastToken(child) }));
      this.#start(path, { children });
    }
    await this.#until(() => paths.every((path) => this.#world.node(path).state === "SYNCHRONIZED"));
    this.#trace.begin();
  }

  #start(path: string, options: WrittenOptions): void {
    this.#world.process(path, (here) => this.#node(path, here, options));
  }

  #node(path: string, here: Here, { children = [], ...options }: WrittenOptions): Node {
    const start = this.#world.starter((place, context) => this.#node(context.path, place, {}));
    const name = this.#nameOf(path);
    const node = createNode({
      path,
      ...here,
      ...options,
      transport: this.#trace.overheard(name, here.transport, children.length > 0),
      children: children.map((child) => (child.start === true ? { ...child, start } : { id: child.id })),
      commands: commandsOf(here),
      requests: { price: (sku: string) => `${sku} costs 3` },
    });
    this.#trace.follow(name, node);
    return node;
  }

  /** The second process of a path is told with a dash behind it, the third with two. */
  #nameOf(path: string): string {
    const count = this.#processes.get(path) ?? 0;
    this.#processes.set(path, count + 1);
    return path + "′".repeat(count);
  }

  async #command(path = "", target = "", name = "", input = "null"): Promise<void> {
    const outcome = await this.#world.node(path).tryCommand(target, name, parse(input));
    const value = outcome.status === "completed" ? `: ${JSON.stringify(outcome.value)}` : "";
    this.#trace.at(path, `learns that ${name} is ${outcome.status}${value}`);
  }

  async #request(path = "", name = "", input = "null"): Promise<void> {
    const answer = await this.#world.node(path).request(name, parse(input));
    this.#trace.at(path, `learns: ${JSON.stringify(answer)}`);
  }

  async #until(condition: () => boolean): Promise<void> {
    const holds = await this.#world.until(condition, { withinMs: PATIENCE_MS });
    if (!holds) throw new Error(`this does not happen within ${PATIENCE_MS} ms`);
  }

  async #untilDone(promise: Promise<void>): Promise<void> {
    let isDone = false;
    void promise.then(() => (isDone = true));
    await this.#until(() => isDone);
  }
}

function commandsOf({ clock }: Here): Commands {
  return {
    reserve: (count: number) => ({ reserved: count }),
    work: (seconds: number) => new Promise((done) => void clock.setTimeout(() => done("done"), seconds * 1_000)),
  };
}

function parse(text: string): unknown {
  return JSON.parse(text);
}
