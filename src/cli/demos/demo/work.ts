/** The tree's work: commands from the root to the leaves, and what came back. */
import type { CommandOutcome, Node } from "../../../index.js";
import type { DigestInput, DigestOutput } from "./demo-tree.js";
import type { FileDigest } from "./files.js";

/** Commands under way at one leaf: one runs, one waits, so that no leaf idles between two. */
const WINDOW = 2;

const COMMAND_OPTIONS = {
  // Reading a file twice does no harm, so the command may be sent again when a node on its way is lost.
  idempotent: true,
  timeoutMs: 60_000,
  retry: { attemptsMax: 50, baseMs: 50, maxMs: 500 },
} as const;

export interface WorkOptions {
  readonly root: Node;
  readonly folder: string;
  readonly batches: readonly (readonly string[])[];
  /** Relative to the root. */
  readonly leaves: readonly string[];
  readonly onResults: (work: Work) => void;
}

export class Work {
  /** One entry for each file, so that one that comes twice is noticed. */
  readonly digests = new Map<string, FileDigest>();
  readonly doubled: string[] = [];
  commands = 0;
  retries = 0;
  bytes = 0;
  readonly #options: WorkOptions;
  readonly #queue: (readonly string[])[];
  readonly #milestones: { readonly files: number; readonly resolve: () => void }[] = [];
  /** The leaf of each command that is under way. */
  readonly #pending: string[] = [];

  constructor(options: WorkOptions) {
    this.#options = options;
    this.#queue = [...options.batches];
  }

  get files(): number {
    return this.digests.size;
  }

  /** Resolves once so many files have their result. */
  async reached(files: number): Promise<void> {
    if (this.digests.size >= files) return;
    await new Promise<void>((resolve) => this.#milestones.push({ files, resolve }));
  }

  /** Commands under way at leaves whose path starts so. */
  pendingBelow(path: string): number {
    return this.#pending.filter((leaf) => leaf.startsWith(`${path}.`)).length;
  }

  /**
   * Resolves when every batch has its result. The first failure rejects it; whoever called then aborts the signal.
   *
   * @throws Error with the message of the leaf that failed
   */
  async run(signal: AbortSignal): Promise<void> {
    const lanes = Array.from({ length: WINDOW }, () => this.#options.leaves).flat();
    await Promise.all(lanes.map((leaf) => this.#lane(leaf, signal)));
  }

  async #lane(leaf: string, signal: AbortSignal): Promise<void> {
    const { root, folder } = this.#options;
    for (let files = this.#queue.shift(); files !== undefined; files = this.#queue.shift()) {
      signal.throwIfAborted();
      const input: DigestInput = { folder, files };
      this.#pending.push(leaf);
      const outcome = await root.tryCommand<DigestOutput>(leaf, "digest", input, { ...COMMAND_OPTIONS, signal });
      this.#pending.splice(this.#pending.indexOf(leaf), 1);
      this.#note(outcome, signal);
    }
  }

  #note(outcome: CommandOutcome<DigestOutput>, signal: AbortSignal): void {
    signal.throwIfAborted();
    if (outcome.status !== "completed") throw outcome.error;
    this.commands++;
    this.retries += outcome.attempts - 1;
    for (const [path, sha256, bytes] of outcome.value) {
      if (this.digests.has(path)) this.doubled.push(path);
      this.digests.set(path, { sha256, bytes });
      this.bytes += bytes;
    }
    this.#options.onResults(this);
    for (const { files, resolve } of this.#milestones) if (this.files >= files) resolve();
  }
}
