/** Operators' way to the members over their transport: questions and answers in JSON, both sides. */
import { union } from "../../../machines/raft/configuration.js";
import type { Refusal } from "../../../machines/state/log-machine.js";
import { RequestRefusedError, WaitTimeoutError } from "../../base/errors.js";
import { codeOf, propertyOf, textOf } from "../../base/mishaps.js";
import { abortSignal, delay } from "../../base/option-checks.js";
import { lastToken } from "../../tree/protocol/path.js";
import { raftAnswerSubject, raftOrderSubject } from "../../tree/protocol/subjects.js";
import { onAbort } from "../../base/shared-listeners.js";
import { randomId } from "../../base/time/clock.js";
import { realClock } from "../../base/time/real-clock.js";
import { assertTransport, type Subscription, type Transport } from "../../tree/transport/transport.js";
import { fromJson, toJson } from "./codec.js";
import { ERRAND_MS, type RaftWaitOptions } from "./errand.js";
import { checked, operationsBy, type Order, type RaftOperations } from "./operations.js";
import type { RaftStatus } from "./status.js";

export interface RaftOperator extends RaftOperations {
  /**
   * The view of each member that answers, by name, with as many of its logs as fit into a message.
   *
   * @throws WaitTimeoutError if none does within `timeoutMs`, 2 s by default
   */
  status(options?: RaftWaitOptions): Promise<readonly RaftStatus[]>;
}

/** Asks for the bytes of a backup from `offset` on. The first request with an `id` has the member take the backup. */
export interface BackupRequest {
  readonly id: string;
  readonly log: string;
  readonly offset: number;
}

export interface BackupChunk {
  readonly base64: string;
  readonly totalBytes: number;
}

/** After a recovery, a member of the old cluster may have the same name. */
interface Address {
  readonly to: string;
  readonly cluster?: string | undefined;
  readonly history?: number | undefined;
}

type Question =
  | { readonly type: "status" }
  | (Address & { readonly type: "order"; readonly order: Order })
  | (Address & { readonly type: "backup"; readonly request: BackupRequest });

interface Answer {
  readonly status?: RaftStatus;
  readonly refusal?: Refusal;
  readonly chunk?: BackupChunk | null;
}

/** For a question and its answer, milliseconds. */
const ROUND_TRIP_MS = 2_000;

/** Once every known member has reported its status, the members of a second cluster get this long, in milliseconds. */
const OTHER_CLUSTERS_MS = 250;

/** A request for a part of a backup is sent this many times, and each waits this long, in milliseconds. */
const [BACKUP_ATTEMPTS, BACKUP_ANSWER_MS] = [4, 5_000];

/**
 * Looks at the members of a tree's Raft, and changes them, from a process that is none; `fractal-tree raft` is this. Whatever goes
 * wrong at the member is a `RequestRefusedError` here, with the error's code as its `reason`.
 *
 * @throws InvalidOptionError
 * @example
 * ```ts
 * const transport = await connectNats({ servers: "nats://127.0.0.1:4222", tree: "shop" });
 * await raftOperator(transport).replace("c", { by: "d" });
 * ```
 */
export function raftOperator(transport: Transport): RaftOperator {
  assertTransport(transport);
  return {
    ...operationsBy((order) => sendOrder(transport, order)),
    status: (options = {}) =>
      gather(transport, { timeoutMs: ROUND_TRIP_MS, ...options, lingerMs: OTHER_CLUSTERS_MS }, areAll),
  };
}

function areAll(views: readonly RaftStatus[]): boolean {
  const members = union(...views.flatMap(({ voters, learners }) => [voters, learners]));
  return members.every((each) => views.some(({ member }) => member === each));
}

/** A member that ends over an order, as one does that was just removed, leaves it to another. */
async function sendOrder(transport: Transport, order: Order, ended: readonly string[] = []): Promise<void> {
  const startMs = realClock.now();
  const { signal, timeoutMs = ERRAND_MS, ...options } = order.options;
  const wait = { timeoutMs: delay("timeoutMs", timeoutMs), ...(signal && { signal }) };
  const isFit = ({ member, leader }: RaftStatus): boolean =>
    leader !== null && member !== order.member && !ended.includes(member);
  const views = await gather(transport, { ...wait, timeoutMs: Math.min(timeoutMs, ROUND_TRIP_MS) }, (some) =>
    some.some(isFit),
  );
  const {
    member: to = "",
    cluster,
    history,
  } = views.find(isFit) ?? views.find(({ leader }) => leader !== null) ?? views[0] ?? {};
  const question = {
    type: "order",
    to,
    cluster,
    history,
    order: { ...order, options: { ...options, timeoutMs } },
  } as const;
  const [answer] = await ask(transport, question, {
    ...wait,
    timeoutMs: timeoutMs + ROUND_TRIP_MS,
    isEnough: () => true,
  });
  if (answer === undefined)
    throw new WaitTimeoutError(`an answer of ${to}`, timeoutMs, "look at the status, or ask again");
  if (answer.refusal === undefined) return;
  const leftMs = Math.floor(timeoutMs - (realClock.now() - startMs));
  if (answer.refusal.code !== "RAFT_MEMBER_ENDED" || ended.includes(to) || leftMs <= 0)
    throw new RequestRefusedError(answer.refusal);
  await sendOrder(transport, { ...order, options: { ...order.options, timeoutMs: leftMs } }, [...ended, to]);
}

/** Returns null while the member is still taking the backup. @throws RequestRefusedError, WaitTimeoutError */
export async function askForBackup(
  transport: Transport,
  { member, cluster, history }: RaftStatus,
  { request, signal }: { readonly request: BackupRequest; readonly signal: AbortSignal },
): Promise<BackupChunk | null> {
  const question = { type: "backup", to: member, cluster, history, request } as const;
  for (let attempt = 0; attempt < BACKUP_ATTEMPTS; attempt++) {
    const [answer] = await ask(transport, question, { signal, timeoutMs: BACKUP_ANSWER_MS, isEnough: () => true });
    if (answer?.refusal !== undefined) throw new RequestRefusedError(answer.refusal);
    if (answer !== undefined) return answer.chunk ?? null;
  }
  const why = "it has stopped; back up its folder instead";
  throw new WaitTimeoutError(`an answer of Raft member ${member}`, BACKUP_ATTEMPTS * BACKUP_ANSWER_MS, why);
}

type Wait = RaftWaitOptions & {
  readonly timeoutMs: number;
  /** How long further answers are collected once there are enough, within `timeoutMs`. */
  readonly lingerMs?: number;
};

const viewsIn = (answers: readonly Answer[]): readonly RaftStatus[] => answers.flatMap(({ status }) => status ?? []);

async function gather(
  transport: Transport,
  wait: Wait,
  isEnough: (views: readonly RaftStatus[]) => boolean,
): Promise<readonly RaftStatus[]> {
  delay("timeoutMs", wait.timeoutMs);
  const views = viewsIn(
    await ask(transport, { type: "status" }, { ...wait, isEnough: (some) => isEnough(viewsIn(some)) }),
  );
  if (views.length > 0) return views.toSorted((a, b) => (a.member < b.member ? -1 : 1));
  throw new WaitTimeoutError(
    "an answer of a Raft member",
    wait.timeoutMs,
    `does one run in the tree ${transport.tree}?`,
  );
}

/** The answers that have come when they are enough, or the time is over. */
async function ask(
  transport: Transport,
  question: Question,
  { signal, timeoutMs, lingerMs, isEnough }: Wait & { readonly isEnough: (answers: readonly Answer[]) => boolean },
): Promise<readonly Answer[]> {
  if (signal !== undefined) abortSignal("signal", signal).throwIfAborted();
  const id = randomId(Math.random, 12);
  const answers: Answer[] = [];
  const undos: (() => void)[] = [];
  await new Promise<void>((resolve) => {
    const resolveAfter = (ms: number): void => {
      const timer = realClock.setTimeout(resolve, ms);
      undos.push(() => realClock.clearTimeout(timer));
    };
    const subscription = transport.subscribe(raftAnswerSubject(transport, id), (bytes) => {
      answers.push(fromJson(bytes) as Answer);
      if (!isEnough(answers)) return;
      if (lingerMs === undefined) resolve();
      else resolveAfter(lingerMs);
    });
    undos.push(() => subscription.unsubscribe());
    resolveAfter(timeoutMs);
    if (signal !== undefined) undos.push(onAbort(signal, () => resolve()));
    transport.publish(raftOrderSubject(transport, id), toJson(question));
  }).finally(() => undos.forEach((undo) => undo()));
  signal?.throwIfAborted();
  return answers;
}

export interface Operated {
  readonly member: string;
  readonly cluster: string | null;
  history?(): number | undefined;
  status(): Promise<RaftStatus>;
  readBackup(request: BackupRequest): Promise<BackupChunk | null>;
  carryOut(order: Order): Promise<void>;
}

/** A member's side. What is no question, or cannot be answered any more, gets no answer. */
export function answerOperators(transport: Transport, operated: Operated): Subscription {
  const answer = async (bytes: Uint8Array, id: string): Promise<void> => {
    const question = fromJson(bytes) as Question;
    const send = (reply: Uint8Array): void => transport.publish(raftAnswerSubject(transport, id), reply);
    if (question.type === "status") send(fitted(await operated.status(), transport.maxPayloadBytes));
    else if (!isFor(operated, question)) return;
    else send(toJson(await outcomeOf(operated, question)));
  };
  const subject = raftOrderSubject(transport, "*");
  return transport.subscribe(subject, (bytes, asked) => void answer(bytes, lastToken(asked)).catch(() => {}));
}

function isFor(operated: Operated, { to, cluster, history }: Address): boolean {
  const isOtherHistory = history !== undefined && history !== operated.history?.();
  return to === operated.member && (cluster === undefined || cluster === operated.cluster) && !isOtherHistory;
}

async function outcomeOf(
  operated: Operated,
  question: Exclude<Question, { readonly type: "status" }>,
): Promise<Answer> {
  try {
    if (question.type === "backup") return { chunk: await operated.readBackup(question.request) };
    await operated.carryOut(checked(question.order));
    return {};
  } catch (error) {
    const code = codeOf(error) === "REQUEST_REFUSED" ? String(propertyOf(error, "reason")) : codeOf(error);
    return { refusal: { code, message: textOf(error).replace(` (${code})`, "") } };
  }
}

function fitted(status: RaftStatus, bytesMax: number): Uint8Array {
  const [bytes, logs] = [toJson({ status }), Object.entries(status.logs)];
  if (bytes.length <= bytesMax || logs.length === 0) return bytes;
  return fitted({ ...status, logs: Object.fromEntries(logs.slice(0, logs.length >> 1)) }, bytesMax);
}
