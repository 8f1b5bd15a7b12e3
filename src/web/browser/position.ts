/**
 * How far the streams have brought one actor, so that any gateway can continue from there.
 *
 * BC5. The position passes a step only when its emitted events have arrived, so a cut between two frames loses nothing.
 */
import type { Checkpoint, Frame, WatchTarget, WireStep } from "./wire.js";

export class Position {
  /** When the page began to listen. It takes the place of the step until there is one. */
  listenedAtMs: number | undefined;
  #step: WireStep | null = null;
  #checkpoint: Checkpoint | undefined;
  /** Whether the open stream vouches for the actor. */
  #isCurrent = false;

  get hasStep(): boolean {
    return this.#step !== null;
  }

  /** Call it for each request. */
  begin(isShown: boolean): Pick<WatchTarget, "seen" | "after" | "current" | "listenedMs"> {
    const step = this.#step;
    // The page's clock may have been set back.
    this.listenedAtMs &&= Math.min(this.listenedAtMs, Date.now());
    const { listenedAtMs } = this;
    this.#isCurrent = false;
    return {
      ...(isShown ? { seen: step } : { seen: null, after: step }),
      current: this.#checkpoint,
      listenedMs: step === null && listenedAtMs !== undefined ? Date.now() - listenedAtMs : undefined,
    };
  }

  /** Whether a replayed frame is from before the page began to listen. */
  isBefore({ ageMs }: Frame): boolean {
    return ageMs !== undefined && Date.now() - ageMs < (this.listenedAtMs ?? Infinity);
  }

  advance(frame: Frame): void {
    if ("emitted" in frame) this.#reach(frame.createdAtMs, frame.revision);
    else if ("view" in frame) this.#reach(frame.view.createdAtMs, frame.view.revision - (frame.emits ? 1 : 0)); // BC5
    else if ("error" in frame || "behind" in frame) this.#isCurrent = false;
    else if ("current" in frame) {
      this.#checkpoint = frame.current;
      this.#isCurrent = true;
    }
  }

  heartbeat(atMs: number): void {
    if (this.#isCurrent && this.#checkpoint !== undefined) this.#checkpoint = [this.#checkpoint[0], atMs];
  }

  /** Gives up what has happened until now. */
  forget(): void {
    this.#step = null;
    this.#checkpoint = undefined;
    this.listenedAtMs &&= Date.now();
  }

  #reach(createdAtMs: number, revision: number): void {
    if (this.#step?.[0] !== createdAtMs || this.#step[1] < revision) this.#step = [createdAtMs, revision];
  }
}
