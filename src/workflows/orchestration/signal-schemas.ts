/**
 * Checks a signal's value against its schema. A schema is code, so only a process that has the workflow's declaration
 * can apply it, while any process can send a signal: the dashboard, a command, or one that knows only the run's id.
 *
 * A _mark_ is a stored record which says that a signal of a workflow has a schema. It is an empty definition under a
 * reserved name, so that it also covers the runs and definitions that were stored before it.
 *
 * WSS1. A process without the declaration has a marked signal checked by an orchestrator that has it.
 * WSS2. If none answers, the signal is neither applied nor dropped: its sender gets an error, or it stays queued.
 */
import { createHash } from "node:crypto";
import type { StandardSchemaV1 } from "@standard-schema/spec";
import type { WorkflowName } from "../../../machines/workflows/definition.js";
import { decodeRecord, encodeRecord } from "../../../machines/workflows/typed-values.js";
import { onAbort } from "../../base/shared-listeners.js";
import { invalidData } from "../../base/data-checks.js";
import { WrongStateError } from "../../base/errors.js";
import { codeOf, textOf } from "../../base/mishaps.js";
import type { Endpoint } from "../../tree/node/node.js";
import { contract, operation } from "../../tree/node/options/contract.js";
import { describeIssues } from "../../tree/node/options/schema-issues.js";
import type { DeclaredWorkflow } from "../declarations/builder-types.js";
import { boundedJson } from "../definition/json.js";
import type { Peer, QueuedSignal, StateManager } from "../state/state-manager.js";

export interface SchemasPort {
  readonly node: Endpoint;
  readonly state: StateManager;
  readonly valueBytesMax: number;
  /** Aborts when the workflows are closed. */
  readonly signal: AbortSignal;
}

interface Question {
  readonly workflow: WorkflowName;
  readonly name: string;
  readonly value: unknown;
}

/** The value as the schema transforms it, or why it is invalid. */
type Verdict = { readonly value: unknown } | { readonly issues: string };

/** The answer is null if the process lacks the declaration. */
const schemasContract = contract("signalSchemas", 1, { check: operation<Question, Verdict | null>() });

const ANSWER_MS = 3_000;

export class SignalSchemas {
  readonly #port: SchemasPort;
  /** By workflow name, and then by version. The key `undefined` has the latest declaration. */
  readonly #declared = new Map<string, Map<number | undefined, DeclaredWorkflow["signals"]>>();
  readonly #seen = new WeakSet<DeclaredWorkflow>();
  readonly #unstoredMarks = new Set<string>();
  #isServing = false;

  constructor(port: SchemasPort) {
    this.#port = port;
  }

  get hasUnstoredMarks(): boolean {
    return this.#unstoredMarks.size > 0;
  }

  /** Learns the schemas of a workflow and of its child workflows. */
  add(workflow: DeclaredWorkflow): void {
    if (this.#seen.has(workflow)) return;
    this.#seen.add(workflow);
    const { definition, signals, children = [] } = workflow;
    for (const child of children) this.add(child);
    this.setVersion(workflow, undefined);
    this.setVersion(workflow, definition.version);
    for (const name of signals.keys()) this.#unstoredMarks.add(markOf(definition.name, name));
    if (signals.size > 0) this.#serve();
  }

  /** Applies the workflow's schemas to the runs of this version. */
  setVersion({ definition: { name }, signals }: DeclaredWorkflow, version: number | undefined): void {
    this.#declared.set(name, (this.#declared.get(name) ?? new Map()).set(version, signals));
  }

  async storeMarks(): Promise<void> {
    const store = async (name: string): Promise<void> => {
      await this.#port.state.define({ name, version: 1, steps: [] }, 1);
      this.#unstoredMarks.delete(name);
    };
    await Promise.all(Array.from(this.#unstoredMarks, store));
  }

  has({ name }: WorkflowName): boolean {
    return this.#declared.has(name);
  }

  /** Returns the value to apply. @throws InvalidOptionError; WrongStateError if no process can check it now */
  async check(workflow: WorkflowName, name: string, value: unknown): Promise<unknown> {
    const question = { workflow, name, value };
    const verdict = (await this.#checkHere(question)) ?? (await this.#checkElsewhere(question));
    if ("issues" in verdict) throw invalidData("value", value, `valid by its schema (${verdict.issues})`);
    return verdict.value;
  }

  /** Returns a queued signal with the value to apply. @throws InvalidOptionError; another error if it cannot be checked now */
  async checkQueued(queued: QueuedSignal): Promise<QueuedSignal> {
    const { unchecked, name, value } = queued;
    if (unchecked === undefined) return queued;
    try {
      return { ...queued, value: await this.check(unchecked, name, value) };
    } catch (error) {
      if (!(error instanceof WrongStateError)) throw error;
      // An orchestrator does not report that code, which usually means that its node has not started.
      throw new Error(`a signal for run ${queued.id} stays queued: ${error.message}`, { cause: error });
    }
  }

  async #checkHere({ workflow, name, value }: Question): Promise<Verdict | null> {
    const versions = this.#declared.get(workflow.name);
    if (versions === undefined) return null;
    const schema = (versions.get(workflow.version) ?? versions.get(undefined))?.get(name);
    if (schema === undefined) return { value };
    const verdict = await this.#apply(schema, value);
    if (value !== null || "value" in verdict) return verdict;
    // A signal that was sent without a value has null.
    const withoutValue = await this.#apply(schema, undefined);
    return "value" in withoutValue ? withoutValue : verdict;
  }

  /** A schema that throws rejects the value. Otherwise that value would block its run's queue for ever. */
  async #apply(schema: StandardSchemaV1, value: unknown): Promise<Verdict> {
    try {
      const result = await schema["~standard"].validate(value);
      if (result.issues !== undefined) return { issues: describeIssues(result.issues) };
      return { value: boundedJson("value", result.value ?? null, this.#port.valueBytesMax) };
    } catch (error) {
      return { issues: describeIssues([{ message: textOf(error) }]) };
    }
  }

  /** WSS1 */
  async #checkElsewhere(question: Question): Promise<Verdict> {
    const { node, state } = this.#port;
    const { workflow, name, value } = question;
    if ((await state.definitions(markOf(workflow.name, name), 1)).length === 0) return { value };
    const peers = await state.peers();
    const definers = peers.filter(({ workflows = [] }) => workflows.some((each) => each.name === workflow.name));
    let failure = "";
    for (const peer of new Set([...definers, ...peers])) {
      try {
        const path = pathOf(peer);
        const verdict = await node.call(path, schemasContract.check, encodeRecord(question), { timeoutMs: ANSWER_MS });
        if (verdict !== null) return decodeRecord(verdict);
      } catch (error) {
        if (codeOf(error) !== "UNKNOWN_COMMAND" && definers.includes(peer)) failure = ` (${textOf(error)})`;
      }
    }
    // The workflow is now deployed without a schema.
    if (definers.length > 0 && failure === "") return { value };
    throw new WrongStateError( // WSS2
      `cannot check the signal ${name}: no process that defines the workflow ${workflow.name} answers${failure}; start one`,
    );
  }

  #serve(): void {
    const { node, signal } = this.#port;
    if (this.#isServing || signal.aborted) return;
    this.#isServing = true;
    const check = async (question: Question): Promise<Verdict | null> => {
      const verdict = await this.#checkHere(decodeRecord(question));
      return verdict && encodeRecord(verdict);
    };
    onAbort(signal, node.serve(schemasContract, { check }));
  }
}

/** A hash, because two names together may be longer than one may be. */
function markOf(workflow: string, signal: string): string {
  return `[signal schema] ${createHash("sha256").update(`${workflow}\n${signal}`).digest("hex")}`;
}

function pathOf({ id }: Peer): string {
  return id.slice(0, id.lastIndexOf("@"));
}
