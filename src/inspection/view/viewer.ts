/** Reads a subtree, once or for good: it asks each node that has children, and no leaf. */
import { type CommandError, InvalidOptionError, NodeEndedError, WrongStateError } from "../../base/errors.js";
import { abortSignal, delay, known, record } from "../../base/option-checks.js";
import { isUint } from "../../tree/protocol/fields.js";
import { assertPath } from "../../tree/protocol/path.js";
import { onAbort } from "../../base/shared-listeners.js";
import { Branch, type BranchPort } from "./branch.js";
import { Profiles } from "./profiles.js";
import type { QuestionsPort } from "./questions.js";
import { Rows } from "./rows.js";
import type { TreeOptions, TreeRow, TreeView } from "./tree-view.js";

export interface ViewerPort extends QuestionsPort {
  readonly isStarted: boolean;
}

interface Plan {
  readonly path: string;
  readonly depth: number;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly follows: boolean;
}

export async function readTree(node: ViewerPort, path: string, options: TreeOptions): Promise<readonly TreeRow[]> {
  const viewer = new Viewer(node, { ...resolvePlan(node, path, options), follows: false });
  await viewer.whole;
  viewer.close();
  return viewer.list();
}

export async function followTree(node: ViewerPort, path: string, options: TreeOptions): Promise<TreeView> {
  const viewer = new Viewer(node, { ...resolvePlan(node, path, options), follows: true });
  await viewer.whole;
  const { rows } = viewer;
  const close = (): void => viewer.close();
  return {
    rows: rows.byPath,
    list: () => viewer.list(),
    close,
    [Symbol.dispose]: close,
    async *[Symbol.asyncIterator]() {
      try {
        for (let change = await rows.next(); change !== null; change = await rows.next()) yield change;
      } finally {
        close();
      }
    },
  };
}

function resolvePlan({ core, isStarted }: ViewerPort, path: string, options: TreeOptions): Omit<Plan, "follows"> {
  assertPath("path", path);
  known("options", record("options", options), ["depth", "timeoutMs", "signal"]);
  const { depth = Infinity, timeoutMs = 5_000, signal } = options;
  if (depth !== Infinity && !isUint(depth)) throw new InvalidOptionError("depth", depth, "an integer >= 0");
  if (signal !== undefined && abortSignal("signal", signal).aborted) throw signal.reason;
  if (!isStarted) throw new WrongStateError(`node ${core.path} is not started; await start() first`);
  if (core.isOver) throw new NodeEndedError(core.path, "create a new one");
  return { path, depth, timeoutMs: delay("timeoutMs", timeoutMs), signal };
}

class Viewer implements BranchPort {
  readonly node: QuestionsPort;
  readonly rows: Rows;
  readonly profiles = new Profiles(this);
  readonly timeoutMs: number;
  readonly follows: boolean;
  /** Everybody has answered once, or failed to. */
  readonly whole: Promise<void>;
  readonly #top: Branch;
  readonly #undos: readonly (() => void)[];
  readonly #awaited = new Set<() => void>();
  #first: { resolve(): void; reject(reason: unknown): void } | null = null;

  constructor(node: QuestionsPort, { path, depth, timeoutMs, signal, follows }: Plan) {
    const { core } = node;
    this.node = node;
    this.rows = new Rows(path);
    this.timeoutMs = timeoutMs;
    this.follows = follows;
    this.whole = new Promise((resolve, reject) => (this.#first = { resolve, reject }));
    this.#top = new Branch(this, path, depth);
    // A question that waits for news would tell only much later that we are cut off.
    const check = (): void => (this.#first === null ? this.#top.ask(0) : undefined);
    this.#undos = [
      core.emitter.on("state.changed", check),
      core.emitter.on("transport.changed", check),
      core.emitter.on("node.ended", ({ reason }) => this.close(new NodeEndedError(core.path, reason))),
      signal === undefined ? () => {} : onAbort(signal, () => this.close(signal.reason)),
    ];
  }

  awaited(): () => void {
    const done = (): void => {
      if (!this.#awaited.delete(done) || this.#awaited.size > 0) return;
      this.rows.begin();
      this.#first?.resolve();
      this.#first = null;
    };
    this.#awaited.add(done);
    return done;
  }

  failed(error: CommandError): void {
    if (this.#first !== null && this.rows.byPath.size === 0) this.close(error);
  }

  list(): readonly TreeRow[] {
    const top = this.rows.byPath.get(this.rows.top);
    const list = top === undefined ? [] : [top];
    this.#top.listInto(list);
    return list;
  }

  close(reason?: unknown): void {
    this.#first?.reject(reason);
    for (const undo of this.#undos) undo();
    this.#top.stop();
    this.profiles.close();
    this.rows.close();
  }
}
