/** Times a link's beats, and counts those without a packet. A stall of this process delays the beats, so it is no silence. */
import { runDetached } from "../base/async-context.js";
import type { NodeCore } from "../tree/node/core/core.js";
import { SILENT_BEATS_MAX } from "./packet.js";

export interface BeatsPort {
  beat?(): void;
  fellSilent(): void;
}

export class Beats {
  readonly #core: NodeCore;
  readonly #beatMs: number;
  readonly #port: BeatsPort;
  #silentCount = 0;
  #cancelTimer: () => void;

  constructor(core: NodeCore, beatMs: number, port: BeatsPort) {
    this.#core = core;
    this.#beatMs = beatMs;
    this.#port = port;
    this.#cancelTimer = runDetached(() => this.#arm());
  }

  heard(): void {
    this.#silentCount = 0;
  }

  stop(): void {
    this.#cancelTimer();
  }

  #arm(): () => void {
    return this.#core.wait(() => this.#beat(), this.#beatMs);
  }

  #beat(): void {
    if (this.#core.isOver) return;
    if (++this.#silentCount > SILENT_BEATS_MAX) return this.#port.fellSilent();
    this.#cancelTimer = this.#arm();
    this.#port.beat?.();
  }
}
