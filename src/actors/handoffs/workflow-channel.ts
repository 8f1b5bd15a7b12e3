/**
 * Connects a shard to its node's workflows, whose state holds the runs of the shard's actors.
 *
 * HWC1. A run begins only if its actor waits for it after the run was stored. So a start that is repeated after the
 *       release, even by a former owner and after the run's deletion, runs nothing. Nor does one that its cancel overtook.
 * HWC2. A former owner, which cannot ask the actor, deletes the pending run: the cancel may have come before it. An owner
 *       that finds its pending run deleted repeats the start.
 */
import type { RunHold } from "../../../machines/workflows/records.js";
import type { WorkflowState } from "../../../machines/workflows/views.js";
import { withDeadline } from "../../base/async/deadline.js";
import { sleep } from "../../base/async/sleep.js";
import { ExecutionError, WrongStateError } from "../../base/errors.js";
import { awaitAsWork } from "../../base/time/manual-clock.js";
import type { Endpoint } from "../../node-api/node.js";
import { toLiveError } from "../statechart/snapshot-codec.js";
import type { DeclaredWorkflow } from "../../workflows/declarations/builder-types.js";
import { outputOf, variablesOf } from "../../workflows/declarations/typed-runs.js";
import { headersIn } from "../../workflows/execution/measured-steps.js";
import { type HeldRuns, refusalOf } from "../../workflows/held/held-runs.js";
import { heldRunsOf } from "../../workflows/workflows.js";
import type { ActorKind } from "../kind/actor-kind.js";
import { handoffSpecsOf } from "../kind/handoff-logic.js";
import type { HandoffStatus } from "../kind/views.js";
import type {
  HandoffChannel,
  HandoffEnd,
  HandoffHolder,
  HandoffOutcome,
  HandoffResult,
  HandoffStart,
} from "../shard/handoffs/handoff-port.js";
import type { PreparedRun, WorkflowSpec } from "./from-workflow.js";

const RETRY_MS = 1_000;
/** Of more runs than this, only those are read that the list of ended runs has. */
const DIRECT_READS_MAX = 8;

export class WorkflowChannel implements HandoffChannel {
  readonly #node: Endpoint;
  readonly #kind: ActorKind;
  readonly #holder: HandoffHolder;
  readonly #specs: readonly WorkflowSpec[];

  constructor(node: Endpoint, kind: ActorKind, holder: HandoffHolder) {
    this.#node = node;
    this.#kind = kind;
    this.#holder = holder;
    this.#specs = handoffSpecsOf(kind).filter((spec): spec is WorkflowSpec => spec.type === "workflow");
  }

  start(starts: readonly HandoffStart[]): Promise<number> {
    return takeAll(starts, (start) => this.#start(start));
  }

  /** Only the first end of a run counts: a release that follows a cancel must not pass it. */
  end(ends: readonly HandoffEnd[]): Promise<number> {
    const ending = new Map<string, Promise<void>>();
    return takeAll(ends, async ({ id, isCancel }) => {
      if (!ending.has(id)) ending.set(id, this.#runs.release(id, isCancel));
      await ending.get(id);
    });
  }

  watch(signal: AbortSignal): void {
    void this.#watch(signal);
  }

  repeat(id: string): void {
    heldRunsOf(this.#node)?.results.repeat(this.#holder.source, id);
  }

  async results(ids: readonly string[]): Promise<readonly HandoffResult[]> {
    const { lookup, results } = this.#runs;
    const listed = ids.length > DIRECT_READS_MAX ? await results.endedOf(this.#holder.source) : null;
    const states = await Promise.all(ids.filter((id) => listed?.has(id) ?? true).map((id) => lookup.stateOf(id)));
    return await Promise.all(states.filter((state) => typeof state !== "string").map((state) => this.#resultOf(state)));
  }

  async missing(ids: readonly string[]): Promise<readonly string[]> {
    const { lookup } = this.#runs;
    const states = await Promise.all(ids.map((id) => lookup.stateOf(id)));
    return ids.filter((_, place) => states[place] === "missing");
  }

  describe(id: string): Promise<HandoffStatus | null> {
    return this.#runs.describe(id);
  }

  /** A machine that no longer invokes workflows is hosted without them, and may still have runs. */
  get #runs(): HeldRuns {
    const runs = heldRunsOf(this.#node);
    if (runs === undefined)
      throw new WrongStateError(`${this.#node.path} has no workflows; call workflows(node, options)`);
    return runs;
  }

  /** The node's workflows may be closed and replaced. */
  async #watch(signal: AbortSignal): Promise<void> {
    const holder = this.#holder;
    const listener = {
      ended: async (state: WorkflowState) => holder.offer([await this.#resultOf(state)]),
      caughtUp: () => holder.caughtUp(),
      failed: (error: unknown) => holder.failed(error),
    };
    while (!signal.aborted) {
      try {
        await this.#runs.results.watch(holder.source, listener, signal);
      } catch (error) {
        holder.failed(error);
      }
      await sleep(this.#node.clock, RETRY_MS, signal);
    }
  }

  async #start(start: HandoffStart): Promise<void> {
    const runs = this.#runs;
    const { name, digest, input, options } = start.prepared as PreparedRun;
    const { cancelMode = "graceful", ...rest } = options;
    const declared = this.#declarationOf(name, digest);
    const hold = { holder: this.#holder.source, cancelMode, digest };
    const pending = await runs.create({
      ...rest,
      id: start.id,
      context: { ...headersIn(start.meta ?? {}), ...rest.context },
      actor: { kind: this.#kind.name, id: start.actor },
      hold,
      workflow: declared ?? { name },
      variables: () => (declared ? this.#validated(() => variablesOf(declared, input)) : Promise.resolve(input ?? {})),
    });
    if (pending === null) return start.isRestart ? await this.#holdAgain(start, hold) : undefined;
    const isAwaited = await this.#holder.isAwaited(start).catch(async (error: unknown) => {
      await runs.discard(pending); // HWC2
      throw error;
    });
    if (!isAwaited) return await runs.discard(pending); // HWC1
    if (!(await runs.begin(pending))) throw new Error(`the run ${start.id} was discarded by a former owner`); // HWC2
  }

  /** The actor is asked again afterwards, because its release may have come before the hold. */
  async #holdAgain(start: HandoffStart, hold: RunHold): Promise<void> {
    if (!(await this.#holder.isAwaited(start))) return;
    await this.#runs.holdAgain(start.id, hold);
    if (!(await this.#holder.isAwaited(start))) await this.#runs.release(start.id, false);
  }

  async #resultOf(state: WorkflowState): Promise<HandoffResult> {
    const meta = headersIn(state.context) ?? undefined;
    const outcome = await this.#outcomeOf(state);
    const remedy = state.status === "cancelled" ? "replace" : undefined;
    return { id: state.id, actor: state.actor?.id ?? "", outcome, meta, endedAtMs: state.endedMs ?? undefined, remedy };
  }

  async #outcomeOf(state: WorkflowState): Promise<HandoffOutcome> {
    const refusal = refusalOf(state);
    if (refusal !== undefined) return { error: toLiveError(refusal) };
    if (state.status !== "completed") return { error: new ExecutionError(state) };
    const schema = this.#declarationOf(state.name, state.hold?.digest)?.output ?? null;
    try {
      return { output: await this.#validated(() => outputOf(schema, state)) };
    } catch (error) {
      return { error };
    }
  }

  /** After a deploy that has changed the workflow, that is the new declaration. */
  #declarationOf(name: string, digest: number | undefined): DeclaredWorkflow | undefined {
    const named = this.#specs.filter((spec) => spec.name === name);
    return (named.find((spec) => spec.digest === digest) ?? named[0])?.workflow;
  }

  #validated<Value>(validate: () => Promise<Value>): Promise<Value> {
    const wait = { clock: this.#node.clock, what: "the workflow's schema" };
    const inTime = withDeadline({ timeoutMs: this.#kind.settings.validationTimeoutMs }, wait, validate);
    return awaitAsWork(wait.clock, wait.what, inTime);
  }
}

/** Takes all commands at once, and returns the number of the last one before the first failure. */
async function takeAll<Command extends { readonly sequence: number }>(
  commands: readonly Command[],
  take: (command: Command) => Promise<void>,
): Promise<number> {
  const outcomes = await Promise.allSettled(commands.map(take));
  const [first] = outcomes;
  if (first?.status === "rejected") throw first.reason;
  const failed = outcomes.findIndex(({ status }) => status === "rejected");
  return (commands.at(failed === -1 ? -1 : failed - 1) as Command).sequence;
}
