/**
 * Keeps a replica's candidacies in step with its supervisor. A singleton is an ordinary child that stands by until the
 * replica leads the child's election.
 *
 * SN1. A singleton starts only while the replica leads, and is killed when the lease is lost.
 * SN2. The replica withdraws only after the child has exited.
 */
import { isCandidate } from "../../../../machines/supervision/singletons.js";
import type { Trial } from "../../../../machines/supervision/child-life.js";
import { SerialQueue } from "../../../base/async/serial-queue.js";
import type { Settlers } from "../../../base/async/settlers.js";
import { sleep } from "../../../base/async/sleep.js";
import { textOf, toError } from "../../../base/mishaps.js";
import type { SingletonRole } from "../../protocol/view.js";
import type { Supervision } from "../../supervision/supervision.js";
import type { NodeCore } from "../core/core.js";

export interface CandidacyListener {
  /** The replica is a candidate, and another one leads. */
  queued(): void;
  /** `lostLeader` is the path of the last leader, if its lease ended before it withdrew. */
  won(token: number, lostLeader?: string): void;
  /** The lease is lost. The replica stands again under its next one. */
  lost(): void;
}

/** The elections of singletons, by the ids of the children. */
export interface SingletonElections {
  /** Stands until the signal aborts or the node ends, and resolves after the withdrawal. Rejects if the root refuses. */
  stand(id: string, listener: CandidacyListener, signal: AbortSignal): Promise<void>;
  /** Resolves with the path of the replica that leads, or with null if none stands. */
  leaderOf(id: string, signal: AbortSignal): Promise<string | null>;
}

export interface SingletonsPort {
  readonly core: NodeCore;
  singletonTakenOver(id: string, formerReplica: string): void;
}

interface Seat {
  /** Aborting it withdraws. Null while the replica is no candidate. */
  candidacy: AbortController | null;
  /** Null unless the replica leads. */
  token: number | null;
  /** The call that waits for the election's first answer. */
  waiter: (Settlers & { readonly trial: Trial | null }) | null;
  answered: Promise<void>;
}

/** How long a replica waits before it stands again after the root has refused it, in milliseconds. */
const REFUSED_MS = 5_000;

export class Singletons {
  readonly #port: SingletonsPort;
  readonly #supervision: Supervision;
  readonly #elections: () => SingletonElections;
  readonly #seats = new Map<string, Seat>();
  /** A new candidacy for an id must follow the withdrawal of the last one. */
  readonly #candidacies = new SerialQueue();

  constructor(port: SingletonsPort, supervision: Supervision, elections: () => SingletonElections) {
    this.#port = port;
    this.#supervision = supervision;
    this.#elections = elections;
  }

  /** The token of the replica's term; null unless it leads. */
  tokenOf(id: string): number | null {
    return this.#seats.get(id)?.token ?? null;
  }

  /** Undefined for a child that is no singleton. */
  roleOf(id: string): SingletonRole | undefined {
    const seat = this.#seats.get(id);
    if (seat === undefined) return undefined;
    if (seat.token !== null) return "active";
    return seat.candidacy === null ? "withdrawn" : "standby";
  }

  /** Call it before the supervisor declares or restarts the child. If the replica leads at once, the start is that trial. */
  expect(id: string, trial: Trial | null): void {
    this.#withdraw(id);
    const seat: Seat = { candidacy: null, token: null, waiter: null, answered: Promise.resolve() };
    seat.answered = new Promise((resolve, reject) => {
      seat.waiter = { resolve, reject, trial };
    });
    // A refusal is logged even if no call waits for it.
    seat.answered.catch(() => {});
    this.#seats.set(id, seat);
  }

  /** Resolves when the replica stands by, has begun to start the child, or has withdrawn. Rejects if the root refuses. */
  async untilAnswered(id: string): Promise<void> {
    await this.#seats.get(id)?.answered;
  }

  forget(id: string): void {
    this.#withdraw(id);
    this.#seats.delete(id);
  }

  /** Call it after each step of the supervisor. */
  reconcile(): void {
    for (const [id, seat] of this.#seats) {
      if (!isCandidate(this.#supervision.machine.children, id)) {
        if (seat.candidacy !== null) this.#withdraw(id); // SN2
      } else if (seat.candidacy === null) this.#stand(id, seat);
      else if (seat.token !== null) this.#supervision.lead(id, seat.waiter?.trial ?? null); // SN1
    }
  }

  #withdraw(id: string): void {
    const seat = this.#seats.get(id);
    if (seat === undefined) return;
    seat.candidacy?.abort();
    seat.candidacy = null;
    seat.token = null;
    answer(seat);
  }

  #stand(id: string, seat: Seat): void {
    seat.candidacy = new AbortController();
    const { signal } = seat.candidacy;
    void this.#candidacies.run(() => this.#campaign(id, seat, signal), id);
  }

  async #campaign(id: string, seat: Seat, signal: AbortSignal): Promise<void> {
    const { log, path, options } = this.#port.core;
    while (!signal.aborted) {
      try {
        return await this.#elections().stand(id, this.#listenerOf(id, seat), signal);
      } catch (error) {
        if (signal.aborted) return;
        const fields = { event: "singleton.refused", path, id, err: toError(error) };
        log.warn(fields, `this replica cannot stand by for the singleton ${id}: ${textOf(error)}`);
        seat.waiter?.reject(error);
        seat.waiter = null;
        await sleep(options.clock, REFUSED_MS, signal);
      }
    }
  }

  #listenerOf(id: string, seat: Seat): CandidacyListener {
    const { log, path } = this.#port.core;
    return {
      queued: () => {
        log.info({ event: "singleton.standby", path, id }, `the singleton ${id} runs on another replica`);
        answer(seat);
      },
      won: (token, lostLeader) => {
        if (lostLeader !== undefined) this.#port.singletonTakenOver(id, lostLeader);
        log.info({ event: "singleton.elected", path, id, token }, `the singleton ${id} runs on this replica`);
        seat.token = token;
        this.reconcile();
        answer(seat);
      },
      lost: () => {
        seat.token = null;
        this.#supervision.depose(id, "its replica has lost its lease"); // SN1
      },
    };
  }
}

function answer(seat: Seat): void {
  seat.waiter?.resolve();
  seat.waiter = null;
}
