/**
 * Finds processes of the same tree that cannot hear this one, because they have another secret or an older release.
 * They use other channels, so without this file the tree would split in silence.
 *
 * A _greeting_ is a transport's id on the tree's public channel. It follows one of that transport's packets in the same
 * transaction, so a receiver that has read no packet of the sender has another secret. Releases without a secret send
 * their packets on the public channel itself.
 *
 * Every role can read and forge a greeting. So it contains nothing that is derived from the secret, and causes no more
 * than a report in a minute and a greeting with each heartbeat.
 */
import { StateManagerError } from "../../../base/errors.js";
import { UPGRADE_STEP } from "../../../base/upgrade-step.js";
import { PROTOCOL_VERSION } from "../../protocol/versions.js";
import type { PacketReader } from "./packets.js";

export type Mismatch = "secret" | "release";

const GREETING = /^2 ([a-z\d]{1,24})$/;
const UNSEALED_PIECE = /^1 [a-z\d]{1,16} \d+ \d+ /;
const REPORT_EVERY_MS = 60_000;

export function greetingOf(id: string): string {
  return `2 ${id}`;
}

/** Returns what a notification on the public channel shows about its sender. */
export function mismatchIn(payload: string, reader: PacketReader): Mismatch | null {
  if (UNSEALED_PIECE.test(payload)) return "release";
  const sender = GREETING.exec(payload)?.[1];
  return sender === undefined || reader.hasRead(sender) ? null : "secret";
}

export class MismatchReports {
  readonly #tree: string;
  readonly #report: (error: Error) => void;
  readonly #dueAtMs: Record<Mismatch, number> = { secret: -Infinity, release: -Infinity };

  constructor(tree: string, report: (error: Error) => void) {
    this.#tree = tree;
    this.#report = report;
  }

  found(mismatch: Mismatch, nowMs: number): void {
    if (nowMs < this.#dueAtMs[mismatch]) return;
    this.#dueAtMs[mismatch] = nowMs + REPORT_EVERY_MS;
    this.#report(errorOf(mismatch, `another process of the tree ${this.#tree}`));
  }
}

function errorOf(mismatch: Mismatch, other: string): Error {
  if (mismatch === "secret")
    return new StateManagerError(
      `${other} has a different secret, so the two cannot reach each other`,
      "give all processes the same secret",
    );
  return new StateManagerError(
    `${other} uses this database with fractal-tree 0.12 or earlier: it speaks wire version 4 at most, and this process speaks ${PROTOCOL_VERSION}`,
    UPGRADE_STEP,
  );
}
