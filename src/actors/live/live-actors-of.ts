/** `app.live.of(kind)`: checks the arguments of each call, and passes it on. */
import { AsyncResource } from "node:async_hooks";
import type { AnyStateMachine } from "xstate";
import { whenAborted } from "../../base/async/abort.js";
import { deadlineOf, type WaitOptions } from "../../base/async/deadline.js";
import { InvalidOptionError } from "../../base/errors.js";
import { EventStream } from "../../base/event-stream.js";
import { abortSignal, known, list, positiveInteger, record } from "../../base/option-checks.js";
import type { AllNames } from "../../base/option-names.js";
import { asLongWait, type WaitSubject } from "../../base/user-context.js";
import type { Endpoint } from "../../node-api/node.js";
import { describeMachine } from "../../statechart/describe.js";
import { fittingClaim } from "../../statechart/sender-claims.js";
import { activeStates, isStateValue, wantedStates } from "../../statechart/view.js";
import { replyToOf } from "../../tree/protocol/reply.js";
import { text } from "../cluster/filters.js";
import type { MachineMessage } from "../kind/messenger.js";
import { checkEvent, checkId, checkKey } from "../shard/checks.js";
import type {
  ListedLiveActor,
  LiveActorsOf,
  LiveAnswer,
  LiveCallOptions,
  LiveCount,
  LiveCountOptions,
  LiveHandle,
  LiveListOptions,
  LiveSendOptions,
  LiveView,
  Room,
} from "./api.js";
import { bytesOf, encodeArgument, roomBytesOf } from "./encoded-views.js";
import type { LiveCalls } from "./live-calls.js";
import type { LiveKind } from "./live-kind.js";
import type { LiveWatches } from "./live-watches.js";
import { type Address, type LiveFilter, notFound, type Result, viewIn } from "./messages.js";
import { countLive, listLive } from "./queries.js";
import { RoomHandle, type RoomPort } from "./rooms/room-handle.js";
import { askFrom, type SendQuestion } from "../../machine-nodes/asks/plain-ask.js";

export interface KindPort extends RoomPort {
  readonly node: Endpoint;
  readonly calls: LiveCalls;
  readonly watches: LiveWatches;
  start(kind: LiveKind, id: string, input: unknown): Promise<LiveHandle>;
}

type ViewTest = (view: LiveView) => boolean;

const WAIT = ["timeoutMs", "signal"] as const;
const SEND = ["idempotencyKey", ...WAIT] as const;
const FILTER = ["state", "tags", ...WAIT] as const;

export class LiveKindHandle implements LiveActorsOf {
  readonly kind: string;
  readonly #port: KindPort;
  readonly #definition: LiveKind;

  constructor(port: KindPort, definition: LiveKind) {
    this.kind = definition.name;
    this.#port = port;
    this.#definition = definition;
  }

  async start(id: string, input?: unknown): Promise<LiveHandle> {
    checkId(id);
    return await this.#port.start(this.#definition, id, input);
  }

  send(id: string, event: unknown, options: LiveSendOptions = {}): Promise<LiveAnswer> {
    return this.#send(id, event, options, undefined);
  }

  async ask(id: string, event: unknown, options: WaitOptions = {}): Promise<never> {
    this.#address(id, options, WAIT);
    const ask = { ...options, receiver: `${this.kind}/${id}`, event };
    const send: SendQuestion = (question, { signal }) => this.send(id, question, { ...options, signal });
    return (await askFrom(this.#port.client.core, ask, send)) as never;
  }

  /** As `send`, for the machine that `sender` names. */
  static sendAs(
    handle: object,
    { id, event, sender }: MachineMessage,
    options: LiveSendOptions = {},
  ): Promise<LiveAnswer> {
    return (handle as LiveKindHandle).#send(id, event, options, sender);
  }

  async #send(id: string, event: unknown, options: LiveSendOptions, sender: string | undefined): Promise<LiveAnswer> {
    const address = this.#address(id, options, SEND);
    checkKey(options.idempotencyKey);
    checkEvent(this.kind, id, event);
    const roomBytes = roomBytesOf(this.#port.client.core);
    const encoded = encodeArgument(address, "event", event, roomBytes);
    const claim = fittingClaim(sender, roomBytes - encoded.length);
    const result = await this.#call(address, encoded, options, claim, replyToOf(event));
    if (result === null) throw notFound(address);
    return viewIn(result) as LiveAnswer;
  }

  async get(id: string, options: LiveCallOptions = {}): Promise<LiveView | null> {
    const result = await this.#call(this.#address(id, options, WAIT), null, options);
    return result && viewIn(result);
  }

  async until(id: string, state: unknown, options: WaitOptions = {}): Promise<LiveView> {
    const address = this.#address(id, options, WAIT);
    const accepts = typeof state === "function" ? (state as ViewTest) : isIn(this.#statesOf(state));
    const { client, watches } = this.#port;
    const what = `the awaited state of a live actor of the kind ${this.kind}`;
    const deadline = deadlineOf(options, { clock: client.core.options.clock, signal: client.ended, what });
    const found = new Promise<LiveView>((resolve, reject) => {
      const listener = (result: Result | null): void => {
        try {
          if (result === null) throw notFound(address);
          const view = viewIn(result);
          if (accepts(view)) resolve(view);
        } catch (error) {
          // oxlint-disable-next-line typescript/prefer-promise-reject-errors -- the user's function may have thrown it
          reject(error);
        }
      };
      watches.follow(address, AsyncResource.bind(listener), deadline.signal).catch(reject);
    });
    try {
      return await asLongWait(deadline.race(found), this.#subjectOf(id));
    } finally {
      deadline.end(null);
    }
  }

  watch(id: string, options: Pick<WaitOptions, "signal"> = {}): AsyncIterableIterator<LiveView | null> {
    const address = this.#address(id, options, ["signal"]);
    const { client, watches } = this.#port;
    const signals = [client.ended, ...(options.signal === undefined ? [] : [abortSignal("signal", options.signal)])];
    const over = new AbortController();
    const results = new EventStream<Result | null>(() => over.abort());
    const cleanups = signals.map((signal) => whenAborted(signal, () => results.end()));
    const followed = watches.follow(address, (result) => results.push(result, bytesOf(result)), over.signal);
    const close = (): void => {
      results.end();
      for (const cleanup of cleanups) cleanup();
    };
    followed.then(close, close);
    return {
      next: async () => {
        const next = await asLongWait(results.next(), this.#subjectOf(id));
        try {
          if (next.done === true) return await followed.then(() => next);
          return { done: false, value: next.value && viewIn(next.value) };
        } catch (error) {
          results.end();
          throw error;
        }
      },
      return: () => results.return().then(() => ({ done: true, value: undefined })),
      [Symbol.asyncIterator]() {
        return this;
      },
    };
  }

  async list(options: LiveListOptions = {}): Promise<readonly ListedLiveActor[]> {
    known("options", record("options", options), ["limit", "after", ...FILTER]);
    const limit = positiveInteger("limit", options.limit ?? 1_000);
    const query = { kind: this.kind, limit, after: text("after", options.after ?? ""), ...this.#filterOf(options) };
    return await listLive(this.#port.node, query, options);
  }

  async count(options: LiveCountOptions = {}): Promise<LiveCount> {
    known("options", record("options", options), FILTER);
    const [count] = await countLive(this.#port.node, { kind: this.kind, ...this.#filterOf(options) }, options);
    return { total: count?.total ?? 0, byState: count?.byState ?? {} };
  }

  room<Meta>(name: string): Room<AnyStateMachine, Meta> {
    return new RoomHandle(this.#port, this.#definition, name) as Room<AnyStateMachine, Meta>;
  }

  #call(
    address: Address,
    event: Uint8Array | null,
    options: LiveSendOptions,
    sender?: string,
    replyTo?: string,
  ): Promise<Result | null> {
    const { queueMax } = this.#definition.settings;
    const { kind, id } = address;
    return this.#port.calls.call(
      { kind, id, event, idempotencyKey: options.idempotencyKey ?? null, sender, queueMax, replyTo },
      options,
    );
  }

  #subjectOf(id: string): WaitSubject {
    return { clock: this.#port.client.core.options.clock, what: "live actor", id };
  }

  #address<Options extends object, Name extends string = never>(
    id: string,
    options: Options,
    names: AllNames<Options, Name>,
  ): Address {
    checkId(id);
    known("options", record("options", options), names);
    return { kind: this.kind, id };
  }

  #filterOf({ state, tags = [] }: LiveCountOptions): LiveFilter {
    return {
      states: state === undefined ? [] : this.#statesOf(state),
      tags: list("tags", tags).map((tag) => text("tags", tag)),
    };
  }

  /** A misspelled state would match nothing for ever. */
  #statesOf(state: unknown): readonly string[] {
    const { states } = describeMachine(this.#definition.machine);
    const paths = isStateValue(state) ? wantedStates(state) : null;
    if (paths?.every((path) => states.some((each) => each.path === path)) === true) return paths;
    throw new InvalidOptionError("state", state, `a state of the machine of ${this.kind}`);
  }
}

function isIn(paths: readonly string[]): ViewTest {
  return ({ value, status }) => status !== "error" && paths.every((path) => activeStates(value).includes(path));
}
