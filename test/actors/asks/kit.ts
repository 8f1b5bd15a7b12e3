/** An asker on `shop.site` and a receiver on `shop.host`, each of any kind, in simulated processes. */
import { type AnyActorLogic, type AnyEventObject, type AnyStateMachine, assign, enqueueActions } from "xstate";
import { type ActorKind, actorKind, actors } from "../../../src/actors.js";
import { liveActors } from "../../../src/actors/live/live.js";
import { type LiveHandle, type LiveKind, liveKind, sendToActor } from "../../../src/app.js";
import { ask, type Client, machineAt, type MachineError, type Node, reply, sendToNode } from "../../../src/index.js";
import { Cluster, type ClusterOptions } from "../cluster/kit.js";
import { machineOf } from "../three-kinds.js";
import { sample } from "../../support/sample.js";

export const KINDS = ["node", "live", "durable"] as const;
export type Kind = (typeof KINDS)[number];
/** Plain code asks through a handle, on a node or in a client. */
export const ASKERS = [...KINDS, "plain", "client"] as const;
export type Asker = (typeof ASKERS)[number];

export const pairsOf = <From extends Asker>(askers: readonly From[], receivers: readonly Kind[] = KINDS) =>
  askers.flatMap((from) => receivers.map((to) => ({ from, to })));

/** A sample has every kind of asker and of receiver, and each pair in which a durable actor asks. */
export function sampledPairsOf<From extends Asker>(askers: readonly From[]) {
  const others = pairsOf(askers.filter((from) => from !== "durable"));
  return [...sample(others, askers.length), ...pairsOf(askers.filter((from) => from === "durable"))];
}

/** No test lets this much time pass, so an ask with this timeout has ended for another reason. */
export const HOUR_MS = 3_600_000;

export interface Args {
  readonly event: AnyEventObject;
  readonly context: { readonly kept: readonly string[] };
}

export const replyTo = ({ event }: Args): string => event["replyTo"] as string;
export const fail = (): never => {
  throw new Error("told to crash");
};

/** The latest of each name. */
const liveKinds = new Map<string, LiveKind>();

const doubled = reply(replyTo, ({ event }: Args) => 2 * event["n"]);

/** The action that sends an event to the party of this kind on `shop.ID`. */
export function sendTo(kind: Kind, id: string, event: AnyEventObject | ((args: Args) => AnyEventObject)): unknown {
  if (kind === "node") return sendToNode(`shop.${id}`, event);
  // In a durable step, a name means a durable kind.
  const name = `${kind}-${id}`;
  return enqueueActions(({ enqueue }) =>
    enqueue(sendToActor((liveKinds.get(name) ?? name) as string, id, event) as never),
  );
}

/** `heard` gets each event that the machine takes, also one for which it has no transition of its own. */
export function receiverOf(heard: AnyEventObject[], on: object = {}): AnyStateMachine {
  const hear = ({ event }: Args): void => void heard.push(event);
  const release = enqueueActions(({ context, event, enqueue }) => {
    for (const kept of context["kept"]) enqueue(reply(kept, (event as AnyEventObject)["answer"]) as never);
  });
  const keep = assign(({ context, event }: Args) => ({ kept: [...context.kept, event["replyTo"]] }));
  const own = {
    note: { actions: hear },
    double: { actions: [hear, doubled] },
    echo: { actions: reply(replyTo, ({ event }: Args) => event["value"]) },
    keep: { actions: [hear, keep] },
    release: { actions: release },
    never: { guard: () => false },
    crash: { actions: [doubled, assign(fail)] },
    finish: "done",
    last: { target: "done", actions: doubled },
  };
  const states = { open: { on: { ...own, ...on } }, done: { type: "final" } };
  return machineOf({ context: { kept: [] }, initial: "open", states });
}

/** Asks at each `go`. `got` gets each answer, the code of each error, and the type of each other event. */
export function askerOf(logic: AnyActorLogic, got: unknown[], errors: MachineError[] = [], before: unknown[] = []) {
  const onDone = { target: "idle", actions: ({ event }: Args) => void got.push(event["output"]) };
  const failed = ({ event }: Args): void => {
    errors.push(event["error"]);
    got.push(event["error"].code);
  };
  const input = ({ event }: Args): unknown => event["input"];
  const invoke = { id: "question", src: "question", input, onDone, onError: { target: "idle", actions: failed } };
  const states = {
    idle: { on: { go: { target: "asking", actions: before } } },
    asking: { invoke, on: { leave: "idle" } },
  };
  const on = { "*": { actions: ({ event }: Args) => void got.push(event.type) } };
  return machineOf({ initial: "idle", states, on }, { question: logic });
}

export interface Placement {
  readonly node?: object;
  /** The options of the kind, or the `machineOptions`. */
  readonly options?: object;
}

export class Scene extends Cluster {
  /** Each warning and error of any node. */
  readonly warnings: Record<string, unknown>[];
  readonly #logger: object;

  constructor(options: ClusterOptions = {}) {
    const warnings: Record<string, unknown>[] = [];
    const warn = (fields: object): void => void warnings.push({ ...fields });
    const logger = { debug() {}, info() {}, warn, error: warn };
    super({ ...options, root: { logger, ...options.root } });
    this.warnings = warnings;
    this.#logger = logger;
  }

  async add(id: string, options: object = {}): Promise<Node> {
    const node = this.node(id, { logger: this.#logger as never, ...options });
    await this.settle(node.until("SYNCHRONIZED"));
    return node;
  }

  /** Runs the machine on the new node `shop.ID`: as its own, or as the actor `KIND-ID/ID`. */
  async place(
    kind: Kind,
    id: string,
    machine: AnyStateMachine,
    { node: own, options = {} }: Placement = {},
  ): Promise<Party> {
    const node = await this.add(id, kind === "node" ? { machine, machineOptions: options, ...own } : own);
    const name = `${kind}-${id}`;
    if (kind === "node")
      return { node, logic: ask((given) => `shop.${given}`), at: (from) => machineAt(from, node.path) };
    if (kind === "live") {
      const live = liveKind(name, machine, options);
      liveKinds.set(name, live);
      const handle = await this.settle(liveActors(node).of(live).start(id));
      return { node, handle, kind: live, logic: ask(live), at: (from) => withId(liveActors(from).of(live), id) };
    }
    const durable = actorKind(name, machine, options);
    this.hosts.set(id, await this.settle(actors(node).host([durable], { state: this.state })));
    await this.settle(actors(node).of(durable).create(id));
    return { node, kind: durable, logic: ask(durable), at: (from) => withId(actors(from).of(durable), id) };
  }

  /** Sends an event from the party's own node, and waits until its consequences have arrived. */
  async tell(party: Party, event: AnyEventObject): Promise<void> {
    await this.settle(party.at(party.node).send(event));
    await this.world.run(500);
  }

  /** Those of both durable parties. */
  async deadLetters(): Promise<unknown[]> {
    const lists = [...this.hosts.keys()].map((id) => actors(this.root).of(`durable-${id}`).deadLetters());
    return (await this.settle(Promise.all(lists))).flat();
  }
}

export interface Handle {
  send(event: AnyEventObject): Promise<unknown>;
  ask(event: never, options?: object): Promise<unknown>;
}

export interface Party {
  readonly node: Node;
  readonly logic: AnyActorLogic;
  readonly kind?: LiveKind | ActorKind;
  /** Only a live actor has one. */
  readonly handle?: LiveHandle;
  at(from: Node | Client): Handle;
}

interface KindHandle {
  send(id: string, event: AnyEventObject): Promise<unknown>;
  ask(id: string, event: never, options?: object): Promise<unknown>;
}

function withId(handle: KindHandle, id: string): Handle {
  return { send: (event) => handle.send(id, event), ask: (event, options) => handle.ask(id, event, options) };
}

export interface PairOptions extends ClusterOptions {
  readonly host?: Placement;
  readonly site?: Placement;
  /** More transitions of the receiver. */
  readonly on?: object;
  /** The actions of the asker's step that starts an ask. */
  readonly before?: unknown[];
}

export async function pair({ from, to }: { from: Asker; to: Kind }, options: PairOptions = {}) {
  const scene = new Scene(options);
  const heard: AnyEventObject[] = [];
  const got: unknown[] = [];
  const errors: MachineError[] = [];
  const receiver: Party = await scene.place(to, "host", receiverOf(heard, options.on), options.host);
  const isPlain = from === "plain" || from === "client";
  const machine = askerOf(receiver.logic, got, errors, options.before);
  const asker: Party = await scene.place(isPlain ? "node" : from, "site", machine, options.site);
  const caller = from === "client" ? scene.client() : asker.node;
  const failed = (error: MachineError): void => {
    errors.push(error);
    got.push(error.code);
  };
  let left = new AbortController();
  /** Asks, and lets half a second pass. */
  const go = async (event: AnyEventObject, timeoutMs = HOUR_MS, more: object = {}): Promise<void> => {
    if (!isPlain) return scene.tell(asker, { type: "go", input: { id: "host", event, timeoutMs, ...more } });
    const { signal } = (left = new AbortController());
    const asked = receiver.at(caller).ask(event as never, { timeoutMs, signal, ...more });
    void asked.then(
      (answer) => got.push(answer),
      (error: MachineError) => signal.aborted || failed(error),
    );
    return scene.world.run(500);
  };
  /** Ends the ask without a reply. */
  const leave = async (): Promise<void> => {
    left.abort();
    await (isPlain ? scene.world.run(500) : scene.tell(asker, { type: "leave" }));
  };
  const tell = (event: AnyEventObject): Promise<void> => scene.tell(receiver, event);
  return { scene, world: scene.world, receiver, asker, heard, got, errors, go, leave, tell };
}
