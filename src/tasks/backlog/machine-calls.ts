/** Sends the feeder's requests to the task machine of the root's own process. */
import { leaseOf, repetitionOf } from "../../../machines/leases/lease-tables.js";
import type { Facts, Tables } from "../../../machines/state/log-machine.js";
import type { BacklogFacts, FeederCalls, FeederRequest } from "../../../machines/tasks/backlog/contract.js";
import type { Decide, Decided } from "../../log/decisions.js";
import type { Clock } from "../../base/time/clock.js";
import type { Outcome } from "../../coordination/host/host-contract.js";
import type { HostDecisions, With } from "../../coordination/host/host-decisions.js";

export interface MachinePort {
  readonly clock: Clock;
  readonly decisions: HostDecisions;
  /** Decides at once, and resolves when the decision counts. */
  decide<Result>(decide: Decide<With<Result>>): Promise<Result>;
}

type Call = keyof FeederCalls;
type AnswerTo<Type extends Call> = FeederCalls[Type]["answer"];
type Request<Type extends Call> = { readonly type: Type } & FeederRequest<Type>;

function noToken(): never {
  throw new TypeError("a look at the tasks takes no token");
}

export class MachineCalls {
  readonly #port: MachinePort;
  #tables: Tables | null = null;

  constructor(port: MachinePort) {
    this.#port = port;
  }

  async decide<Type extends Call>(
    request: Request<Type>,
    more?: Pick<BacklogFacts, "loaded">,
  ): Promise<AnswerTo<Type>> {
    const decide: Decide<With<Outcome>> = (tables, facts) =>
      this.#step((this.#tables = tables), { ...facts, ...more }, request);
    return valueOf(await this.#port.decide(decide)) as AnswerTo<Type>;
  }

  /** Answers from the state as decided so far, which may never count. Call it only after a `decide`. */
  peek<Type extends Call>(request: Request<Type>): AnswerTo<Type> {
    const facts = { nowMs: Math.floor(this.#port.clock.wallNow()), token: noToken };
    return valueOf(this.#step(this.#tables as Tables, facts, request).result.result) as AnswerTo<Type>;
  }

  /** Returns the path of a lease's node. Call it only after a `decide`. */
  callerOf(lease: string): string | null {
    return leaseOf(this.#tables as Tables, lease)?.path ?? null;
  }

  /** Whether a proposal's outcome is known, so that a repetition needs no rows. Call it only after a `decide`. */
  hasDecided(lease: string, number: number): boolean {
    return repetitionOf(this.#tables as Tables, lease, number) !== null;
  }

  #step(tables: Tables, facts: Facts, request: unknown): Decided<With<Outcome>> {
    const own: BacklogFacts = { ...facts, isFeeder: true };
    return this.#port.decisions.own({ service: "tasks", request })(tables, own);
  }
}

function valueOf(outcome: Outcome): unknown {
  return (outcome as { readonly answer: { readonly value: unknown } }).answer.value;
}
