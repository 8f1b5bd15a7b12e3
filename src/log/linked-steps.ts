/**
 * Runs a `LinkedMachine`: its changes and those of the machines that it sends requests to become one decision.
 *
 * Notices and alarms of those other machines carry a `service` field, which names the machine that they belong to.
 */
import { Draft } from "../../machines/state/draft.js";
import type { LinkedFacts } from "../../machines/state/linked-machine.js";
import type {
  AlarmChange,
  Change,
  Facts,
  LogMachine,
  Notice,
  Proposal,
  Tables,
} from "../../machines/state/log-machine.js";
import { withCode } from "../base/mishaps.js";
import type { Decided } from "./decisions.js";
import { MachineSteps, type Step } from "./machine-steps.js";

type Machine = LogMachine<unknown, unknown, unknown>;
type Steps = MachineSteps<unknown, unknown, unknown>;
type DecidedStep = Decided<Step<unknown, unknown>>;

/** The steps of a host's machines, by name. */
export function stepsByName(machines: readonly Machine[]): ReadonlyMap<string, Steps> {
  const all = new Map<string, Steps>();
  for (const machine of machines)
    all.set(machine.name, "isLinked" in machine ? new LinkedSteps(machine, all) : new MachineSteps(machine));
  return all;
}

/** The machine that a notice or an alarm belongs to, given the machine whose step produced it. */
export function ownerOf(effect: Notice<unknown> | AlarmChange, service: string): string {
  return (effect as { readonly service?: string }).service ?? service;
}

class LinkedSteps extends MachineSteps<unknown, unknown, unknown> {
  readonly #peers: ReadonlyMap<string, Steps>;

  constructor(machine: Machine, peers: ReadonlyMap<string, Steps>) {
    super(machine);
    this.#peers = peers;
  }

  override decide(tables: Tables, proposal: Proposal<unknown>, facts: Facts): DecidedStep {
    return this.#linked(tables, facts, (linked) => super.decide(tables, proposal, linked));
  }

  override rang(tables: Tables, key: string, facts: Facts): DecidedStep {
    return this.#linked(tables, facts, (linked) => super.rang(tables, key, linked));
  }

  #linked(tables: Tables, facts: Facts, take: (facts: LinkedFacts) => DecidedStep): DecidedStep {
    const draft = new Draft<never>(tables);
    const changes: Change[] = [];
    const notices: Notice<unknown>[] = [];
    const alarms: AlarmChange[] = [];
    const send: LinkedFacts["send"] = (service, proposal, isDryRun = false) => {
      const peer = this.#peers.get(service);
      if (peer === undefined) throw withCode(new TypeError(`this host has no ${service}`), "UNKNOWN_SERVICE");
      const { changes: made = [], result } = peer.decide(draft, proposal, facts);
      if (result.refusal !== undefined) return { refusal: result.refusal };
      if (isDryRun) return { answer: result.answer };
      for (const change of made) {
        draft.set(change.table, change.key, change.value);
        changes.push(change);
      }
      for (const notice of result.notices) notices.push(Object.assign({ service }, notice));
      for (const alarm of result.alarms) alarms.push(Object.assign({ service }, alarm));
      return { answer: result.answer };
    };
    const own = take({ ...facts, send });
    if (own.result.refusal !== undefined) return own;
    return {
      ...own,
      changes: [...(own.changes ?? []), ...changes],
      result: {
        ...own.result,
        notices: [...own.result.notices, ...notices],
        alarms: [...own.result.alarms, ...alarms],
      },
    };
  }
}
