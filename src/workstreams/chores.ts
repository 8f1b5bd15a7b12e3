/** What a worker does for the machine besides running streams: it creates their tasks, merges their files, and cleans up. */
import { sleep } from "../base/async/sleep.js";
import { clip } from "../../machines/workstreams/desk.js";
import type { FileConflict } from "../../machines/workstreams/file-changes.js";
import { type Chore, hasWorkspaces, WORKSTREAM_TYPE_PREFIX } from "../../machines/workstreams/requests.js";
import { propertyOf, textOf } from "../base/mishaps.js";
import { awaitAsWork } from "../base/time/manual-clock.js";
import type { UsedLease } from "../coordination/client/used-lease.js";
import { wholeStore } from "../coordination/store/store.js";
import { tasks } from "../tasks/tasks.js";
import { targetOf } from "./files/target.js";
import { type Line, propose, surfaceUnlessOver } from "./line.js";
import { statePrefix } from "./shared-state.js";
import { SerialQueue } from "../base/async/serial-queue.js";
import { unlessAborted, whenAborted } from "../base/async/abort.js";

/** The input of a stream's task. */
export interface StreamOfTask {
  readonly group: string;
  readonly stream: string;
}

const CONFLICTS_MAX = 100;
/** Until a board that was full is asked again, milliseconds. */
const BOARD_FULL_MS = 1_000;

export function taskTypeOf(type: string): string {
  return WORKSTREAM_TYPE_PREFIX + type;
}

export class Chores {
  readonly #line: Line;
  /** The types of each worker of this node. */
  readonly #workers = new Set<readonly string[]>();
  readonly #attendances = new SerialQueue();
  /** Chores on files and keys: they end by themselves. */
  readonly #underWay = new Set<Promise<void>>();
  #lease: UsedLease | null = null;
  #letGo = (): void => {};

  constructor(line: Line) {
    this.#line = line;
    line.listen((notice) => (notice.type === "chore.given" ? this.#take(notice.id, notice.chore) : undefined));
  }

  /** Takes chores for these types of streams until the returned function is called. */
  async attend(types: readonly string[]): Promise<() => Promise<void>> {
    this.#workers.add(types);
    await this.#tellTypes();
    return async () => {
      while (this.#underWay.size > 0) await Promise.all(this.#underWay);
      this.#workers.delete(types);
      await this.#tellTypes().catch(surfaceUnlessOver);
    };
  }

  #tellTypes(): Promise<void> {
    const tell = async (lease: UsedLease): Promise<void> => {
      const types = [...this.#workers].flat();
      this.#keep(lease);
      await propose(lease, "worker.attend", { types });
      if (types.length === 0) this.#letGo();
    };
    return this.#attendances.run(() => this.#line.client.underAnyLease(tell));
  }

  #keep(lease: UsedLease): void {
    this.#letGo();
    this.#lease = lease;
    const forgets = [lease.keep(), whenAborted(lease.signal, () => void this.#lost(lease).catch(surfaceUnlessOver))];
    this.#letGo = () => forgets.forEach((forget) => forget());
  }

  /** A node that ends hands its chores over at once, however long its handlers take. */
  #lost(lease: UsedLease): Promise<unknown> {
    return lease.state === "lost" ? this.#tellTypes() : propose(lease, "worker.attend", { types: [] });
  }

  #take(id: string, chore: Chore): void {
    if (this.#lease === null) return;
    const doing = this.#do(this.#lease, id, chore).catch(surfaceUnlessOver);
    if (chore.kind !== "run") this.#underWay.add(doing);
    void doing.then(() => this.#underWay.delete(doing));
  }

  async #do(lease: UsedLease, id: string, chore: Chore): Promise<void> {
    const done = { id, error: null as string | null, conflicts: [] as readonly FileConflict[] };
    try {
      if (chore.kind === "run") await this.#run(id, chore, lease.signal);
      else {
        const name = `the ${chore.kind} of a group of workstreams`;
        const conflicts = await awaitAsWork(this.#line.node.clock, name, this.#keepHouse(chore, lease.signal));
        done.conflicts = conflicts.slice(0, CONFLICTS_MAX);
      }
    } catch (error) {
      lease.signal.throwIfAborted();
      if (chore.kind === "tidy" || chore.kind === "sweep") surfaceUnlessOver(error);
      // For a task that the board has forgotten the stream gets a new one.
      if (propertyOf(error, "reason") !== "UNKNOWN_TASK") done.error = clip(textOf(error));
    }
    await propose(lease, "chore.done", done);
  }

  /** Retries are the guardian's business: each is a new task. */
  async #run(
    id: string,
    { group, stream, type, needs, delayMs, isVoid }: Extract<Chore, { kind: "run" }>,
    signal: AbortSignal,
  ): Promise<void> {
    const { node } = this.#line;
    const options = { id, type: taskTypeOf(type), input: { group, stream } satisfies StreamOfTask, needs, delayMs };
    for (;;) {
      try {
        const task = await tasks(node).create(options);
        await unlessAborted(
          isVoid ? tasks(node).cancel(id, "its workstream does not need it any more") : task.result,
          signal,
        );
        return;
      } catch (error) {
        if (propertyOf(error, "reason") !== "TOO_MANY_TASKS") throw error;
        await unlessAborted(sleep(node.clock, BOARD_FULL_MS, signal), signal);
      }
    }
  }

  async #keepHouse(chore: Exclude<Chore, { kind: "run" }>, signal: AbortSignal): Promise<readonly FileConflict[]> {
    const [{ node }, { group, settings }] = [this.#line, chore];
    if (chore.kind === "sweep") {
      const store = wholeStore(node);
      for (const { key } of (await store.list(statePrefix(group))).entries) await store.delete(key);
    }
    if (!hasWorkspaces(settings)) return [];
    const target = targetOf(this.#line, { group, settings, signal });
    if (chore.kind === "merge") return target.merge(chore.deliveries);
    await target.tidy();
    return [];
  }
}
