/** Where the play takes place: in one process or in many. */
import type { Task, Tell } from "./actors.js";

/** Disposing of it ends all who are on it. */
export interface Stage extends AsyncDisposable {
  /** In words. */
  readonly description: string;
  /** Aborts if the play cannot go on, with the reason. */
  readonly broken: AbortSignal;
  candidate(name: string): void;
  writer(name: string, task: Task): void;
  /** Ends somebody without a goodbye; resolves to how, in words. */
  kill(name: string): Promise<string>;
}

export interface StageOptions {
  /** Of the counter. */
  readonly url: string;
  readonly tell: Tell;
}
