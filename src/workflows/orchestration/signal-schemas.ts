/**
 * Checks a signal's value against its schema. A schema is code, so only a process that has the workflow's declaration
 * can apply it, while any process can send a signal: the dashboard, a command, or one that knows only the run's id.
 *
 * A _mark_ is a stored record which says that a signal of a workflow has a schema. It is an empty definition under a
 * reserved name, so that it also covers the runs and definitions that were stored before it.
 *
 * WSS1. A process without the declaration has a marked signal checked by an orchestrator that has it.
 * WSS2. If none answers, the signal is neither applied nor dropped: its sender gets an error, or it stays queued.
 * WSS3. Only the declaration of the run's version checks. Once that is no longer deployed, the signal passes unchecked.
 * WSS4. A queued signal stays queued while its schema hangs, and for `RETRY_MS` while it throws.
 * WSS5. A deploy may be why none answers. So the sender's error, or the report of a queued signal, waits for a successor.
 */
import { createHash } from "node:crypto";
import type { StandardSchemaV1 } from "@standard-schema/spec";
import type { WorkflowDefinition, WorkflowName } from "../../../machines/workflows/definition.js";
import { decodeRecord, encodeRecord } from "../../../machines/workflows/typed-values.js";
import { withDeadline } from "../../base/async/deadline.js";
import { sleep } from "../../base/async/sleep.js";
import { onAbort } from "../../base/shared-listeners.js";
import { invalidData } from "../../base/data-checks.js";
import { WrongStateError } from "../../base/errors.js";
import { codeOf, textOf } from "../../base/mishaps.js";
import type { Endpoint } from "../../node-api/node.js";
import { SUCCESSOR_WAIT_MS } from "../../tree/node/children/vacancies.js";
import { contract, operation } from "../../tree/node/options/contract.js";
import { describeIssues } from "../../tree/node/options/schema-issues.js";
import { boundedJson } from "../definition/json.js";
import { wallMs } from "../execution/waiting.js";
import type { Peer, QueuedSignal, StateManager, StoredSignal } from "../state/state-manager.js";

/** What this file needs of a declared workflow. */
export interface Declaration {
  readonly definition: WorkflowDefinition & { readonly name: string };
  readonly signals: ReadonlyMap<string, StandardSchemaV1>;
  readonly children?: readonly Declaration[];
}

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

/** The value as the schema transforms it, why it is invalid, or why the schema has not decided. */
type Verdict =
  | { readonly value: unknown }
  | { readonly issues: string }
  | { readonly failure: string; readonly hasThrown: boolean; readonly isUnanswered?: true };

/** Null if the process lacks the declaration, and `otherVersion` if it has only those of other versions. */
type Answer = Verdict | "otherVersion" | null;

const schemasContract = contract("signalSchemas", 1, { check: operation<Question, Answer>() });

const CHECK_MS = 3_000;
const ANSWER_MS = CHECK_MS + 1_000;
const RETRY_MS = 300_000;
const ASK_AGAIN_MS = 250;

export class SignalSchemas {
  readonly #port: SchemasPort;
  /** By workflow name, and then by version. The key `undefined` has the latest declaration. */
  readonly #declared = new Map<string, Map<number | undefined, Declaration["signals"]>>();
  readonly #seen = new WeakSet<Declaration>();
  readonly #unstoredMarks = new Set<string>();
  /** When the schema first threw, by the key of the queued signal. */
  readonly #throwingSinceMs = new Map<StoredSignal["key"], number>();
  readonly #startedMs: number;
  #isServing = false;

  constructor(port: SchemasPort) {
    this.#port = port;
    this.#startedMs = wallMs(port.node.clock);
  }

  get hasUnstoredMarks(): boolean {
    return this.#unstoredMarks.size > 0;
  }

  /** Learns the schemas of a workflow and of its child workflows. */
  add(workflow: Declaration): void {
    if (this.#seen.has(workflow)) return;
    this.#seen.add(workflow);
    const { definition, signals, children = [] } = workflow;
    for (const child of children) this.add(child);
    this.setVersion(workflow, undefined);
    this.setVersion(workflow, definition.version);
    for (const name of signals.keys()) this.#unstoredMarks.add(markOf(definition.name, name));
    this.#serve(); // also without schemas, because a mark outlives its schema
  }

  /** Applies the workflow's schemas to the runs of this version. */
  setVersion({ definition: { name }, signals }: Declaration, version: number | undefined): void {
    this.#declared.set(name, (this.#declared.get(name) ?? new Map()).set(version, signals));
  }

  async storeMarks(): Promise<void> {
    const store = async (name: string): Promise<void> => {
      await this.#port.state.define({ name, version: 1, steps: [] }, 1);
      this.#unstoredMarks.delete(name);
    };
    await Promise.all(Array.from(this.#unstoredMarks, store));
  }

  has({ name, version }: WorkflowName): boolean {
    return this.#declared.get(name)?.has(version) === true;
  }

  /** Returns the value to apply. @throws InvalidOptionError; WrongStateError if it cannot be checked now */
  async check(workflow: WorkflowName, name: string, value: unknown): Promise<unknown> {
    const verdict = await this.#decideAcrossDeploy({ workflow, name, value });
    if ("failure" in verdict) throw new WrongStateError(`cannot check the signal ${name}: ${verdict.failure}`);
    if ("issues" in verdict) throw invalid(value, verdict.issues);
    return verdict.value;
  }

  /** Returns a queued signal with the value to apply. @throws InvalidOptionError; another error if it cannot be checked now */
  async checkQueued(queued: StoredSignal): Promise<QueuedSignal> {
    const { unchecked, id, key, name, value, sentMs = -Infinity } = queued;
    if (unchecked === undefined) return queued;
    const verdict = await this.#decide({ workflow: unchecked, name, value });
    if ("value" in verdict) return { ...queued, value: verdict.value };
    if ("issues" in verdict) throw invalid(value, verdict.issues);
    if (verdict.hasThrown && this.#noteThrow(key) >= RETRY_MS) throw invalid(value, verdict.failure); // WSS4
    // What a schema throws may quote the value. An orchestrator would not report a WrongStateError.
    const why = verdict.hasThrown ? "its schema has thrown an error" : verdict.failure;
    const message = `the signal ${name} for run ${id} stays queued: ${why}`;
    const isRecent = wallMs(this.#port.node.clock) - sentMs < SUCCESSOR_WAIT_MS;
    throw isUnanswered(verdict) && isRecent ? new WrongStateError(message) : new Error(message); // WSS5
  }

  /** Whether the signal is from before this process, and so may have been valid by the schema of an earlier release. */
  mayPredate({ sentMs = -Infinity }: QueuedSignal): boolean {
    return sentMs <= this.#startedMs;
  }

  /** Returns for how long the schema has thrown for this signal. */
  #noteThrow(key: StoredSignal["key"]): number {
    const nowMs = wallMs(this.#port.node.clock);
    const sinceMs = this.#throwingSinceMs.get(key) ?? nowMs;
    this.#throwingSinceMs.set(key, sinceMs);
    for (const [other, ms] of this.#throwingSinceMs)
      if (other !== key && nowMs - ms > 2 * RETRY_MS) this.#throwingSinceMs.delete(other);
    return nowMs - sinceMs;
  }

  /** WSS5 */
  async #decideAcrossDeploy(question: Question): Promise<Verdict> {
    const { node, signal } = this.#port;
    const untilMs = node.clock.now() + SUCCESSOR_WAIT_MS;
    for (;;) {
      const verdict = await this.#decide(question);
      if (!isUnanswered(verdict) || node.clock.now() >= untilMs) return verdict;
      await sleep(node.clock, ASK_AGAIN_MS, signal);
      signal.throwIfAborted();
    }
  }

  #decide(question: Question): Promise<Verdict> {
    return this.has(question.workflow) ? this.#checkHere(question) : this.#checkElsewhere(question);
  }

  async #checkHere({ workflow, name, value }: Question): Promise<Verdict> {
    const schema = this.#declared.get(workflow.name)?.get(workflow.version)?.get(name);
    if (schema === undefined) return { value };
    const apply = async (): Promise<Verdict> => {
      const verdict = await this.#apply(schema, value);
      if (value !== null || "value" in verdict) return verdict;
      // A signal that was sent without a value has null.
      const withoutValue = await this.#apply(schema, undefined);
      return "issues" in withoutValue ? verdict : withoutValue;
    };
    const wait = { clock: this.#port.node.clock, what: "the signal's schema" };
    return await withDeadline({ timeoutMs: CHECK_MS }, wait, apply).catch((error: unknown) => ({
      failure: textOf(error),
      hasThrown: false,
    }));
  }

  async #apply(schema: StandardSchemaV1, value: unknown): Promise<Verdict> {
    try {
      const result = await schema["~standard"].validate(value);
      if (result.issues !== undefined) return { issues: describeIssues(result.issues) };
      return { value: boundedJson("value", result.value ?? null, this.#port.valueBytesMax) };
    } catch (error) {
      return { failure: describeIssues([{ message: textOf(error) }]), hasThrown: true };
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
    let hasOtherVersion = false;
    for (const peer of new Set([...definers, ...peers])) {
      try {
        const path = pathOf(peer);
        const answer = await node.call(path, schemasContract.check, encodeRecord(question), { timeoutMs: ANSWER_MS });
        if (answer === "otherVersion") hasOtherVersion = true;
        else if (answer !== null) return decodeRecord(answer);
      } catch (error) {
        if (codeOf(error) !== "UNKNOWN_COMMAND" && definers.includes(peer)) failure = ` (${textOf(error)})`;
      }
    }
    if (failure === "" && (hasOtherVersion || (await this.#isAnyStillPeer(definers)))) return { value }; // WSS3
    const why = `no process that defines the workflow ${workflow.name} answers${failure}; start one`;
    return { failure: why, hasThrown: false, isUnanswered: true }; // WSS2
  }

  /** A call to a peer that has left reaches its successor, which may not have its declarations yet. */
  async #isAnyStillPeer(asked: readonly Peer[]): Promise<boolean> {
    if (asked.length === 0) return false;
    const peers = await this.#port.state.peers();
    return asked.some(({ id }) => peers.some((peer) => peer.id === id));
  }

  #serve(): void {
    const { node, signal } = this.#port;
    if (this.#isServing || signal.aborted) return;
    this.#isServing = true;
    const check = async (question: Question): Promise<Answer> => {
      if (this.has(question.workflow)) return encodeRecord(await this.#checkHere(decodeRecord(question)));
      const versions = this.#declared.get(question.workflow.name)?.keys() ?? [];
      return [...versions].some((version) => version !== undefined) ? "otherVersion" : null;
    };
    onAbort(signal, node.serve(schemasContract, { check }));
  }
}

function isUnanswered(verdict: Verdict): boolean {
  return "isUnanswered" in verdict;
}

function invalid(value: unknown, issues: string): Error {
  return invalidData("value", value, `valid by its schema (${issues})`);
}

/** A hash, because two names together may be longer than one may be. */
function markOf(workflow: string, signal: string): string {
  return `[signal schema] ${createHash("sha256").update(`${workflow}\n${signal}`).digest("hex")}`;
}

function pathOf({ id }: Peer): string {
  return id.slice(0, id.lastIndexOf("@"));
}
