/** Hosts a pure machine of the user's own on any log. */
import type { AlarmChange, LogMachine, Notice } from "../../machines/state/log-machine.js";
import { RequestRefusedError } from "../base/errors.js";
import { callListener, surface } from "../base/mishaps.js";
import { known, withMethods } from "../base/option-checks.js";
import type { Clock } from "../base/time/clock.js";
import { realClock } from "../base/time/real-clock.js";
import type { Decide } from "./decisions.js";
import { MachineAlarms } from "./machine-alarms.js";
import { MachineSteps, type Step } from "./machine-steps.js";
import type { Term } from "./term.js";

export interface HostMachineOptions<Told> {
  /** Gets what the machine tells its clients, in order, each once it counts. A next host does not repeat it. @default nobody is told */
  readonly onNotice?: (notice: Notice<Told>) => void;
  /** The clock that fires the machine's durable timers. @default the process's real time */
  readonly clock?: Clock;
}

export interface Asker {
  /** Whoever asks: all that it holds ends with `leave`. @default "" */
  readonly lease?: string;
  /** Path of the node that asks. @default null */
  readonly caller?: string | null;
}

export interface HostedMachine<Request, Answer> {
  /**
   * Has the machine decide, and answers when that counts for everybody.
   *
   * Even a read-only request waits for the log, so a leader that has been replaced never gives a stale answer.
   *
   * @throws RequestRefusedError, TermOverError, LogBusyError, UnsupportedPayloadError, PayloadTooLargeError, and whatever
   * the machine throws
   */
  propose(request: Request, asker?: Asker): Promise<Answer>;
  /** This lease has ended: the machine takes back whatever it held. */
  leave(lease: string): Promise<void>;
}

/**
 * Runs a machine in the process that leads. The state is in the log: the next leader goes on from there.
 *
 * @throws LogTooNewError when a newer version of the machine has written to the log; leave the loop, so that another
 * candidate leads
 * @example
 * ```ts
 * const counter: LogMachine<{ add: number }, number> = {
 *   name: "counter",
 *   version: 1,
 *   decide: (tables, { request }) => {
 *     const value = Number(tables.get("counts", "all") ?? 0) + request.add;
 *     return { changes: [{ table: "counts", key: "all", value }], answer: value };
 *   },
 *   left: () => ({}),
 *   rang: () => ({}),
 * };
 *
 * for await (const term of elect("counter", { log: memoryLog() })) {
 *   const hosted = hostMachine(counter, term);
 *   console.log(await hosted.propose({ add: 2 }));
 *   break;
 * }
 * ```
 */
export function hostMachine<Request, Answer, Told = never>(
  machine: LogMachine<Request, Answer, Told>,
  term: Term,
  options: HostMachineOptions<Told> = {},
): HostedMachine<Request, Answer> {
  withMethods("machine", machine, ["decide", "left", "rang"]);
  known("options", options, ["onNotice", "clock"]);
  return new Host(new MachineSteps(machine), term, options);
}

class Host<Request, Answer, Told> implements HostedMachine<Request, Answer> {
  readonly #steps: MachineSteps<Request, Answer, Told>;
  readonly #term: Term;
  readonly #onNotice: (notice: Notice<Told>) => void;
  readonly #alarms: MachineAlarms<AlarmChange>;

  constructor(steps: MachineSteps<Request, Answer, Told>, term: Term, options: HostMachineOptions<Told>) {
    this.#steps = steps;
    this.#term = term;
    this.#onNotice = options.onNotice ?? (() => {});
    this.#alarms = new MachineAlarms({
      clock: options.clock ?? realClock,
      term,
      nameOf: ({ key }) => key,
      ring: ({ key }) => this.#decide((tables, facts) => steps.rang(tables, key, facts)),
      review: (change) => (tables, facts) => steps.review(tables, change, facts),
    });
    this.#begin();
  }

  async propose(request: Request, { lease = "", caller = null }: Asker = {}): Promise<Answer> {
    const proposal = { request, lease, caller };
    const { answer, refusal } = await this.#decide((tables, facts) => this.#steps.decide(tables, proposal, facts));
    if (refusal !== undefined) throw new RequestRefusedError(refusal);
    return answer as Answer;
  }

  async leave(lease: string): Promise<void> {
    await this.#decide((tables, facts) => this.#steps.left(tables, lease, facts));
  }

  #begin(): void {
    let failure: unknown = null;
    const begin: Decide<readonly AlarmChange[]> = (tables, facts) => {
      try {
        return this.#steps.begin(this.#term.log, tables, facts);
      } catch (error) {
        failure = error;
        throw error;
      }
    };
    this.#alarms.begin(begin, (alarms) => alarms).catch(() => {});
    if (failure !== null) throw failure;
    void this.#term.ended.then(() => this.#alarms.close());
  }

  async #decide(step: Decide<Step<Answer, Told>>): Promise<Step<Answer, Told>> {
    const decided = await this.#alarms.decide(step, ({ alarms }) => alarms);
    for (const notice of decided.notices) {
      callListener(this.#onNotice, notice, (thrown) => surface(thrown, "onNotice of a hosted machine failed"));
    }
    return decided;
  }
}
