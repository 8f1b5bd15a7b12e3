/** Workers that claim the same task by hand. The history of each task must be linearizable. */
import { codeOf } from "../../../src/base/mishaps.js";
import { type ClaimedTask, tasks, type TaskWorker } from "../../../src/services.js";
import { firstImpossible, type Model, type Timed } from "../../simulation/linearizability/check.js";
import { type Leaf, pick, type Recorded, type Stage } from "../../coordination/simulation/stage.js";
import { isSure, leaseOf } from "./holders.js";

interface Move {
  /** `lost`: a claim that got nothing; `void`: a completion that did not count; `late`: a cancellation of what was completed. */
  readonly type: "won" | "lost" | "completed" | "void" | "released" | "cancelled" | "late";
  readonly token: number;
}

interface Owned {
  readonly state: "waiting" | "running" | "completed" | "cancelled";
  readonly token: number;
}

const ONE_TASK: Model<Owned, Move> = {
  initial: { state: "waiting", token: 0 },
  step: (now, { type, token }) => {
    const isOwner = now.state === "running" && now.token === token;
    const next: Record<Move["type"], Owned | null> = {
      won: now.state === "waiting" && token > now.token ? { state: "running", token } : null,
      lost: now.state === "waiting" ? null : now,
      completed: isOwner ? { state: "completed", token } : null,
      void: now.state === "cancelled" ? now : null,
      released: isOwner ? { state: "waiting", token } : now,
      cancelled: now.state === "completed" ? null : { state: "cancelled", token },
      late: now.state === "completed" ? now : null,
    };
    return next[type];
  },
};

/** One worker's turn. Unless it ended under the lease that it began with, it may have had a claim, and lost it, at any time since. */
interface Turn {
  readonly id: string;
  readonly calledMs: number;
  readonly moves: Recorded<Move>[];
  isClear: boolean;
}

/** For so long all want the same task, milliseconds. */
const RACE_MS = 4_000;

export class Races {
  readonly #stage: Stage;
  readonly #turns: Turn[] = [];

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  async race(leaf: Leaf, worker: TaskWorker): Promise<void> {
    const id = `race ${Math.floor(this.#stage.nowMs / RACE_MS)}`;
    const lease = await leaseOf(leaf);
    const turn: Turn = { id, calledMs: this.#stage.nowMs, moves: [], isClear: false };
    this.#turns.push(turn);
    const [, task] = await Promise.all([tasks(leaf.node).create({ type: "race", id }), worker.claim(id)]);
    const operation: Move = { type: task === null ? "lost" : "won", token: task?.token ?? 0 };
    turn.moves.push({ operation, calledMs: turn.calledMs, returnedMs: this.#stage.nowMs });
    const cancel = async () => ((await tasks(leaf.node).cancel(id)) === "cancelled" ? "cancelled" : "late");
    if (task !== null) await this.#hold(leaf, turn, task);
    else if (this.#stage.random() < 0.3) await this.#record(turn, { type: "cancelled", token: 0 }, cancel);
    turn.isClear = isSure({ leaf, lease }) && lease?.signal.aborted === false;
  }

  async #hold(leaf: Leaf, turn: Turn, task: ClaimedTask): Promise<void> {
    await leaf.pause(this.#stage.random() * 1_000);
    const type = pick<Move["type"]>(this.#stage.random, "completed", "released");
    await this.#record(turn, { type, token: task.token }, async () => {
      try {
        await (type === "completed" ? task.complete() : task.release());
        return type;
      } catch (error) {
        if (codeOf(error) !== "TASK_REVOKED") throw error;
        return "void";
      }
    });
  }

  async #record({ moves }: Turn, operation: Move, act: () => Promise<Move["type"]>): Promise<void> {
    const move = { operation, calledMs: this.#stage.nowMs, returnedMs: Infinity };
    moves.push(move);
    move.operation = { ...operation, type: await act() };
    move.returnedMs = this.#stage.nowMs;
  }

  faults(): readonly string[] {
    return [...new Set(this.#turns.map(({ id }) => id))].flatMap((id) => {
      const impossible = firstImpossible(ONE_TASK, historyOf(this.#turns.filter((turn) => turn.id === id)));
      return impossible === null ? [] : [`the claims of ${id} are not linearizable: ${JSON.stringify(impossible)}`];
    });
  }
}

function historyOf(turns: readonly Turn[]): readonly Timed<Move>[] {
  const unclear = turns.filter(({ isClear }) => !isClear);
  const unclearMs = Math.min(...unclear.map(({ calledMs }) => calledMs));
  const losses = unclear.map(({ calledMs, moves }): Timed<Move> => {
    return { operation: { type: "released", token: moves[0]?.operation.token ?? 0 }, calledMs, returnedMs: Infinity };
  });
  const isTelling = ({ operation, returnedMs }: Timed<Move>): boolean =>
    operation.type !== "lost" || returnedMs < unclearMs;
  const all = turns.flatMap(({ moves }) => moves);
  return [...all.filter(isTelling), ...losses, ...unseenWins(all)];
}

/** A claim that won gets nothing if the task is cancelled before the answer arrives. Nobody can win after it. */
function unseenWins(moves: readonly Timed<Move>[]): readonly Timed<Move>[] {
  const ofType = (type: Move["type"]) => moves.filter(({ operation }) => operation.type === type);
  const cancelledMs = Math.min(...ofType("cancelled").map(({ calledMs }) => calledMs));
  return ofType("lost")
    .filter(({ returnedMs }) => returnedMs > cancelledMs)
    .map(({ calledMs }) => ({ operation: { type: "won", token: Infinity }, calledMs, returnedMs: Infinity }));
}
