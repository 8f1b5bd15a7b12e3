/**
 * Imitates what nodes do with their machines: starts, deliveries, crashes, restarts, lists of children and their news.
 *
 * A mistake here cannot fail a test, because real nodes repeat each failure, but it can hide a bug. So
 * `test/testing/model-lockstep.test.ts` compares the model with real nodes after each step. These things are
 * simpler here: a node ends at once, an event for one that has ended is not tried again, a restart takes a fixed time, the
 * calls that one step opens are in a fixed order, and an event for an id that is not listed waits for that id's next child.
 */
import type { AnyActor, AnyEventObject, AnyMachineSnapshot } from "xstate";
import { isLiveKind } from "../../../actors/live/live-kind.js";
import { applySchema } from "../../../actors/shard/checks.js";
import type { NodeChildEvent } from "../../../machine-nodes/child-news.js";
import { isUnknownEvent } from "../../../machine-nodes/events/unknown-events.js";
import { lastToken, parentPath, pathBelow } from "../../../tree/protocol/path.js";
import {
  addressOf,
  isReply,
  refusalTo,
  type Reply,
  refusalOfIgnored,
  replyToOf,
} from "../../../tree/protocol/reply.js";
import { FINISHED_CHILDREN_KEPT } from "../../../statechart/guards/finished-children.js";
import { initialSnapshotOf } from "../../../statechart/guards/initial-context.js";
import { judgeUnknownEvent } from "../../../statechart/misspelt-events.js";
import { hasType, untypedError } from "../../../statechart/guards/untyped-events.js";
import { copyOf } from "../../actors/canonical.js";
import type { MachineTestSettings } from "../options.js";
import { AskIds } from "./ask-ids.js";
import { askerOf } from "./asks.js";
import { Calls } from "./calls.js";
import { Locks } from "./locks.js";
import { Scope, type ScopePort } from "./scope.js";
import {
  type Call,
  childrenOf,
  Draft,
  type Invocation,
  isPlan,
  isRunning,
  type Member,
  ModelGap,
  type ModelState,
  type Plan,
  type Posted,
  type Timer,
} from "./state.js";
import { restoreParts, saveContext, type SavedOutside, textOfValue } from "./value-text.js";

/** The model gives up at an asynchronous schema, so nothing waits this long. */
const VALIDATION_MS = 1_000;

const NO_WORK = { invocations: [], asks: [], owed: [], registered: [] } as const;

type Kind = MachineTestSettings["actors"][number]["kind"];

export class ModelTree implements ScopePort {
  readonly root: string;
  readonly settings: MachineTestSettings;
  readonly draft = new Draft();
  readonly calls: Calls;
  readonly locks: Locks = new Locks(this);
  readonly commandTimeoutMs: number;
  /** The outside state before this step. A context may refer to it. */
  outside: SavedOutside | null = null;
  /** How many different misspelt events have arrived, on all paths. */
  misspeltCount = 0;
  /** Each receiver with each type that it has got. */
  readonly #judged = new Set<string>();
  readonly #scopes = new Map<string, Scope>();
  /** The events that wait for each machine that is in a transition. */
  readonly #mailboxes = new Map<string, AnyEventObject[]>();
  /** Whether a machine has finished or was unlisted in this step. */
  #hasOrderlyEnd = false;
  #askIds = new AskIds(this.draft.state, "");

  constructor(root: string, settings: MachineTestSettings, commandTimeoutMs: number) {
    this.commandTimeoutMs = commandTimeoutMs;
    this.root = root;
    this.settings = settings;
    this.calls = new Calls(this.draft, root, settings);
  }

  /** Takes a step from this state, with all that follows at once. @throws ModelGap, and what the user's code throws */
  step(from: ModelState, take: () => void): ModelState {
    const { draft } = this;
    draft.begin(from);
    this.calls.beginStep();
    this.#askIds = new AskIds(from, this.outside?.text ?? "");
    this.#mailboxes.clear();
    this.#hasOrderlyEnd = false;
    take();
    for (let job = draft.takeJob(); job !== undefined; job = draft.takeJob()) {
      draft.countWork();
      job();
    }
    if (draft.gap !== null) throw draft.gap;
    // A real end takes time, so the grant may come before or after its last events and its news.
    if (this.#hasOrderlyEnd && draft.state.lastLockToken !== from.lastLockToken)
      throw new ModelGap("a lock is granted in a step in which a machine ends");
    return draft.state;
  }

  newAskId(): string {
    return this.#askIds.next();
  }

  /** The listed actors exist before the node does. */
  startAll(plan: Plan): void {
    // Their first events must find the node's declared children.
    this.draft.put(this.root, { plan, input: plan.input, sessionId: "", snapshot: null, ...NO_WORK, observers: [] });
    for (const { kind, id, input } of this.settings.actors) {
      if (id !== undefined) this.#startActor(kind, `${kind.name}/${id}`, input);
    }
    this.#start(this.root, plan, plan.input);
  }

  /** Gives the machine an event that needs no validation. */
  send(path: string, event: AnyEventObject, sender?: string): void {
    const mailbox = this.#mailboxes.get(path);
    if (mailbox !== undefined) mailbox.push(event);
    else this.#withMailbox(path, () => this.#process(path, event, sender));
  }

  /** @throws if the schema rejects it */
  sendSample(given: AnyEventObject): void {
    const event = this.#validated(this.root, this.draft.at(this.root).plan.machineOptions?.events, given);
    if (typeof event === "string") throw new Error(event);
    this.send(this.root, event);
  }

  arrive(call: Call): void {
    this.calls.take((each) => each === call);
    for (const posted of call.events) this.#deliver(call.from, call.to, posted);
    this.calls.sendBehind(call);
    const wasAwaited = this.draft.state.members[call.to]?.isUnlisted === true;
    if (wasAwaited) this.draft.jobs.push(() => this.#followList(call.from));
  }

  fire(timer: Timer): void {
    const scope = this.#scopeOf(timer.path);
    scope.timers.remove(timer);
    const ask = scope.asks.of(timer.target);
    if (ask !== undefined && ask.askId === timer.id) scope.endAsk(ask, timer.event);
    else scope.relay(timer.target, timer.event);
  }

  endInvocation(path: string, { actor }: { readonly actor: AnyActor }): void {
    this.#scopeOf(path).innerActors.stop(actor);
  }

  /** RAC5 */
  crash(path: string, { losesCalls }: { readonly losesCalls: boolean }): void {
    const { draft, calls } = this;
    const { strategy = "one_for_one" } = draft.at(parentPath(path) ?? "").plan.supervision ?? {};
    if (strategy !== "one_for_one") throw new ModelGap(`the parent of ${path} restarts ${strategy}`);
    // The events of its descendants for nodes would have to pass through it, and so would the refusals of its end.
    calls.take(({ from, to }) => from === path || (pathBelow(path, from) !== null && !to.includes("/")));
    for (const lost of calls.take(({ to }) => losesCalls && to === path)) calls.sendBehind(lost);
    for (const [each, { owed }] of Object.entries(draft.state.members)) {
      if (pathBelow(path, each) !== null)
        draft.change(each, { owed: owed.filter((to) => addressOf(to)?.actor !== undefined) });
    }
    draft.state.downSinceMs ??= draft.state.nowMs;
    this.#end(path);
    const crashed = draft.at(path);
    draft.remove(path);
    draft.put(path, { ...crashed, snapshot: null });
    this.#tellParent(path, { status: "down" });
  }

  /** RAC7 */
  crashHost(path: string, lost: readonly Call[]): void {
    this.calls.take((call) => lost.includes(call));
    const { plan, snapshot } = this.draft.at(path);
    if (plan.actor === "durable") return;
    this.#end(path);
    this.draft.change(path, { snapshot: { ...(snapshot as AnyMachineSnapshot), status: "stopped" } as never });
  }

  restart(): void {
    const { state } = this.draft;
    state.downSinceMs = null;
    for (const [path, { plan, input, snapshot }] of Object.entries(state.members)) {
      if (snapshot === null) this.#start(path, plan, input);
    }
  }

  followChildren(path: string, invocation: Invocation): void {
    const { state } = this.draft;
    const running = childrenOf(state, path).filter((child) => isRunning(state, child));
    const declared = this.draft.at(path).plan.children ?? [];
    const standIns = declared.filter((child) => !isPlan(child)).map(({ id }) => `${path}.${id}`);
    // A child is up once its own children are.
    const inOrder = running.toSorted((one, other) => heightOf(state, one) - heightOf(state, other));
    for (const child of [...inOrder, ...standIns]) this.#tell(invocation, child, { status: "up" });
  }

  /** Declared children start before their parent's machine. */
  #start(path: string, plan: Plan, input: unknown): void {
    if ("singleton" in plan && plan.singleton === true) throw new ModelGap(`${path} is a singleton`);
    const sessionId = this.draft.newSessionId();
    this.draft.put(path, { plan, input, sessionId, snapshot: null, ...NO_WORK, observers: [] });
    const startChildren = (): void => {
      for (const child of plan.children ?? [])
        if (isPlan(child)) this.#start(`${path}.${child.id}`, child, child.input);
    };
    this.locks.ordered(startChildren, (each) => hopsToStartOf(this.draft.state, each));
    const compute = (scope: Scope): unknown => initialSnapshotOf(plan.machine, scope.forXState, input);
    this.#withMailbox(path, () => this.#transition(path, compute));
  }

  #startActor(kind: Kind, path: string, input: unknown): void {
    this.#start(path, { machine: kind.machine, actor: isLiveKind(kind) ? "live" : "durable" }, copyOf(input));
  }

  /** A node drops an event that its schema rejects. @throws if an actor's schema does */
  #deliver(from: string, to: string, { event, create }: Posted): void {
    if (isReply(event)) return this.#takeReply(event);
    const { members } = this.draft.state;
    const kind = this.settings.actors.find((each) => to.startsWith(`${each.kind.name}/`))?.kind;
    const schema = kind === undefined ? members[to]?.plan.machineOptions?.events : kind.settings.events;
    const validated = this.#validated(to, schema, event);
    if (typeof validated === "string") {
      if (kind !== undefined) throw new Error(validated);
      return this.#refuse(event, validated);
    }
    if (kind !== undefined && create !== undefined && !(to in members)) this.#startActor(kind, to, create.input);
    this.#noteIfMisspelt(to, validated.type);
    if (isRunning(this.draft.state, to) || replyToOf(event) === undefined) {
      // An actor's events for a node have the name of the node that it borrows.
      return this.send(to, validated, kind === undefined && from.includes("/") ? this.root : from);
    }
    // A real question may wait for that node, and fails at a time of its own.
    if (kind === undefined) throw new ModelGap(`${to} is asked while it does not run`);
    this.#refuse(event, "it does not run");
  }

  #takeReply(reply: Reply): void {
    const asker = askerOf(reply);
    if (!isRunning(this.draft.state, asker)) return;
    const ask = this.draft.at(asker).asks.find(({ askId }) => askId === addressOf(reply.to)?.askId);
    if (ask !== undefined) this.#scopeOf(asker).endAsk(ask, copyOf(reply));
  }

  /** A node refuses a question in its own name, so the test does not hold that refusal. */
  #refuse(event: AnyEventObject, why: string): void {
    const replyTo = replyToOf(event);
    if (replyTo !== undefined) this.draft.jobs.push(() => this.#takeReply(refusalTo(replyTo, "ASK_FAILED", why)));
  }

  #noteIfMisspelt(to: string, type: string): void {
    const machine = this.draft.state.members[to]?.plan.machine;
    const name = `${to} ${type}`;
    if (machine === undefined || this.#judged.has(name)) return;
    this.#judged.add(name);
    if (isUnknownEvent(machine, type) && judgeUnknownEvent(machine, type).isMisspelt) this.misspeltCount++;
  }

  /** Returns a copy of the event, or why the schema rejects it. */
  #validated(to: string, events: Kind["settings"]["events"], event: AnyEventObject): AnyEventObject | string {
    const validated = applySchema({ settings: { events, validationTimeoutMs: VALIDATION_MS } }, copyOf(event));
    if (validated instanceof Promise) throw new ModelGap(`${to} has an asynchronous schema`);
    return validated;
  }

  /** As in XState, the events that a machine sends to itself follow in their order, and before any other event. */
  #withMailbox(path: string, takeFirstStep: () => void): void {
    const mailbox: AnyEventObject[] = [];
    this.#mailboxes.set(path, mailbox);
    takeFirstStep();
    for (const event of mailbox) this.#process(path, event);
    this.#mailboxes.delete(path);
  }

  #process(path: string, event: AnyEventObject, sender?: string): void {
    if (!isRunning(this.draft.state, path)) return;
    if (!hasType(event)) throw untypedError(event);
    const { plan } = this.draft.at(path);
    const snapshot = this.draft.at(path).snapshot as AnyMachineSnapshot;
    const saved = saveContext(snapshot.context, this.outside);
    const scope = this.#scopeOf(path);
    const replyTo = replyToOf(event);
    if (replyTo !== undefined) scope.asks.owe(replyTo);
    scope.isHandled = null;
    let hasChangedInPlace: boolean;
    try {
      this.#transition(path, () => plan.machine.transition(snapshot, event, scope.forXState));
    } finally {
      // Other states share this context.
      hasChangedInPlace = restoreParts(saved);
    }
    if (hasChangedInPlace) throw new ModelGap(`${path} changes its context in place`);
    const isIgnored = scope.isHandled !== true && this.draft.state.members[path]?.snapshot === snapshot;
    if (isIgnored && replyTo !== undefined) scope.asks.refuse(refusalOfIgnored(replyTo, event.type, sender));
  }

  #transition(path: string, compute: (scope: Scope) => unknown): void {
    const { draft } = this;
    const scope = this.#scopeOf(path);
    scope.deferred.length = 0;
    const before = draft.at(path);
    const callsBefore = draft.state.calls;
    const snapshot = compute(scope) as AnyMachineSnapshot;
    if (snapshot.status === "error") throw snapshot.error;
    if (snapshot.status === "stopped") throw new ModelGap(`${path} stops itself`);
    if (Object.keys(snapshot.children as object).length > FINISHED_CHILDREN_KEPT)
      throw new ModelGap(`${path} has so many inner actors that a node forgets the finished ones`);
    const isChange = snapshot !== before.snapshot;
    if (isChange) draft.change(path, { snapshot });
    for (const deferred of scope.deferred) deferred();
    if (isChange && snapshot.status === "active") this.#project(path, before);
    else if (isChange) this.#finish(path, before, snapshot);
    if (before.plan.machineOptions?.children) this.#expectAddressees(path, callsBefore);
  }

  /** A node drops the events for a newly listed child if the machine unlists it again before it has started (MOB8). */
  #expectAddressees(path: string, callsBefore: readonly Call[]): void {
    const { draft } = this;
    const { members, calls } = draft.state;
    const absent = calls.filter((call) => call.from === path && !(call.to in members) && !callsBefore.includes(call));
    if (absent.length === 0) return;
    const { plan, snapshot } = draft.at(path);
    for (const { id } of plan.machineOptions?.children?.(snapshot as never) ?? []) {
      const child = `${path}.${id}`;
      if (child in members || absent.every(({ to }) => pathBelow(child, to) === null)) continue;
      draft.jobs.push(() => {
        if (isRunning(draft.state, path) && !(child in draft.state.members))
          throw new ModelGap(`${child} is sent an event in a step that lists and unlists it`);
      });
    }
  }

  /** Follows the options `children` and `reported` of a machine that has changed. A batch of events makes one report. */
  #project(path: string, before: Member): void {
    const { jobs } = this.draft;
    if (before.plan.machineOptions?.children) jobs.push(() => this.#followList(path));
    if (before.snapshot === null) {
      this.#report(path);
      this.#tellParent(path, { status: "up" });
    } else if (before.plan.machineOptions?.reported) jobs.push(() => this.#reportIfRunning(path));
  }

  #reportIfRunning(path: string): void {
    if (!isRunning(this.draft.state, path)) return;
    const before = textOfValue(this.draft.at(path).reported);
    this.#report(path);
    if (textOfValue(this.draft.at(path).reported) !== before) this.#tellParent(path, { status: "up" });
  }

  #report(path: string): void {
    const { plan, snapshot } = this.draft.at(path);
    const project = plan.machineOptions?.reported;
    if (project === undefined) return;
    if (project.length > 1) throw new ModelGap(`${path} reports on its children`);
    this.draft.change(path, { reported: project(snapshot as AnyMachineSnapshot, []) });
  }

  #finish(path: string, before: Member, snapshot: AnyMachineSnapshot): void {
    this.#report(path);
    if (path === this.root) return this.#complete(path);
    if (before.plan.restart === "permanent") throw new ModelGap(`${path} finishes and restarts`);
    if (before.snapshot === null) this.#tellParent(path, { status: "up" });
    this.#hasOrderlyEnd = true;
    this.#end(path);
    this.#tellParent(path, { status: "done", output: snapshot.output });
  }

  /** Ends a machine and its descendants. Their last events arrive at once (RAC6). */
  #end(path: string): void {
    const { draft } = this;
    if (draft.at(path).snapshot === null) return;
    for (const child of childrenOf(draft.state, path).toReversed()) {
      this.#end(child);
      draft.remove(child);
    }
    this.#complete(path);
    draft.state.timers = draft.state.timers.filter((timer) => timer.path !== path);
    for (const { to, events, behind } of this.calls.take(({ from }) => from === path)) {
      for (const posted of [...events, ...behind]) draft.jobs.push(() => this.#deliver(path, to, posted));
    }
  }

  #complete(path: string): void {
    const how = this.draft.at(path).snapshot?.status === "done" ? "finished" : "stopped";
    this.#scopeOf(path).asks.refuseAll(`it has ${how} before it replied`);
    this.locks.release((request) => request.path === path);
    for (const observer of this.draft.at(path).observers) observer.complete?.();
    this.draft.change(path, { ...NO_WORK, observers: [] });
  }

  #followList(path: string): void {
    const { draft } = this;
    if (!isRunning(draft.state, path)) return;
    const { plan, snapshot } = draft.at(path);
    const entries = plan.machineOptions?.children?.(snapshot as never);
    if (!entries) return;
    const template = plan.supervision?.template;
    if (!isPlan(template)) throw new ModelGap(`${path} lists children without a machine`);
    const listed = new Map(Array.from(entries, ({ id, args }) => [`${path}.${id}`, args]));
    const ofTemplate = childrenOf(draft.state, path).filter((child) => draft.at(child).plan === template);
    for (const child of ofTemplate) this.#removeIfUnlisted(child, listed);
    for (const [child, args] of listed) if (!(child in draft.state.members)) this.#start(child, template, args);
    if (Object.values(draft.state.members).every((each) => each.snapshot !== null)) draft.state.downSinceMs = null;
  }

  /** A child that is no longer listed, or with other `args`, first gets its last events. */
  #removeIfUnlisted(child: string, listed: ReadonlyMap<string, unknown>): void {
    const { draft } = this;
    const { input, isUnlisted, snapshot } = draft.at(child);
    const isKept = listed.has(child) && textOfValue(listed.get(child)) === textOfValue(input);
    if (isKept && isUnlisted !== true) return;
    draft.change(child, { isUnlisted: true });
    const wasRunning = isRunning(draft.state, child);
    const hasEvents = draft.state.calls.some(
      (call) => call.from === parentPath(child) && call.to === child && hasMoreThanReplies(call),
    );
    const awaitsEvents = hasEvents && (wasRunning || snapshot === null);
    if (awaitsEvents && isKept) throw new ModelGap(`${child} is listed again before it has got its last events`);
    if (awaitsEvents) return;
    // Its last view stays, as in `RunMachines.views`.
    if (snapshot?.status === "done" && !listed.has(child)) return;
    this.#hasOrderlyEnd = true;
    this.#end(child);
    if (wasRunning) this.#tellParent(child, { status: "down" });
    draft.remove(child);
  }

  /** Gives news of a child to each `nodeChildren` of its parent. */
  #tellParent(child: string, news: Pick<NodeChildEvent, "status" | "output">): void {
    if (this.draft.at(child).plan.actor !== undefined) return;
    const invocations = this.draft.state.members[parentPath(child) ?? ""]?.invocations ?? [];
    for (const invocation of invocations) if (invocation.name === null) this.#tell(invocation, child, news);
  }

  #tell({ actor }: Invocation, child: string, news: Pick<NodeChildEvent, "status" | "output">): void {
    const { draft } = this;
    const parent = parentPath(child) ?? "";
    const event = { type: "node.child", id: lastToken(child), reported: draft.state.members[child]?.reported, ...news };
    // An end takes longer than the last events and their effects (CHN2).
    const jobs = news.status === "up" ? draft.jobs : draft.lastJobs;
    jobs.push(() => {
      const isFollowing = draft.state.members[parent]?.invocations.some((each) => each.actor === actor);
      if (isFollowing === true) this.send(parent, event);
    });
  }

  #scopeOf(path: string): Scope {
    const scope = this.#scopes.get(path) ?? new Scope(this, path);
    this.#scopes.set(path, scope);
    return scope;
  }
}

/** A reply has no addressee, so no child waits for it (MOB8). */
function hasMoreThanReplies({ events, behind }: Call): boolean {
  return [...events, ...behind].some(({ event }) => !isReply(event));
}

/** Real children start side by side: a start goes down to the leaves, and each machine runs once its children do. */
function hopsToStartOf(state: ModelState, path: string): number {
  return path.split(".").length + 2 * heightOf(state, path);
}

function heightOf(state: ModelState, path: string): number {
  return 1 + Math.max(0, ...childrenOf(state, path).map((child) => heightOf(state, child)));
}
