/**
 * The slips that a machine can make: each kind of XState logic, with each place where it can throw, reject or send nonsense.
 *
 * Each row is the logic of a child that the state `working` invokes. The parent goes to `done` or `handled` at the child's
 * end, sends it `poke` at the event `go`, and stops it at `leave`.
 */
import {
  type AnyActorLogic,
  type AnyStateMachine,
  assign,
  createMachine,
  emit,
  fromCallback,
  fromEventObservable,
  fromObservable,
  fromPromise,
  fromTransition,
  type Observer,
  raise,
  sendParent,
  sendTo,
  spawnChild,
} from "xstate";

/** What a row's logic can use. `later` runs a function as a socket's handler would, outside any step. */
export interface Kit {
  readonly later: (run: () => void) => void;
  readonly cleanup: () => void;
}

export interface Slip {
  readonly name: string;
  readonly child: (kit: Kit) => unknown;
  /** What the parent does at `go`, if not `poke`. */
  readonly go?: unknown;
  /** The outcome where plain XState ends the process. */
  readonly insteadOfExit?: string;
  /** The outcome where a durable actor differs: it takes back a step that fails, and runs actions after the commit. */
  readonly durable?: string;
}

const THROWN: Record<string, () => unknown> = {
  "an error": () => new Error("it slipped"),
  null: () => null,
  undefined: () => undefined,
  "a symbol": () => Symbol("slip"),
  "an object without a prototype": () => Object.create(null),
  "an object with a cycle": () => {
    const cyclic: Record<string, unknown> = { size: 1n };
    return Object.assign(cyclic, { cyclic });
  },
  "an object whose getters throw": () =>
    Object.defineProperties({}, { message: THROWING, stack: THROWING, code: THROWING }),
  "a revoked proxy": () => {
    const { proxy, revoke } = Proxy.revocable({}, {});
    revoke();
    return proxy;
  },
};

const THROWING = { enumerable: true, get: (): never => slip() };

const NONSENSE: Record<string, unknown> = {
  null: null,
  undefined: undefined,
  "a number": 7,
  "a frame without a type": { heartbeat: 1 },
  "a frame whose type is a number": { type: 7 },
};

function slip(): never {
  throw new Error("it slipped");
}

const rejecting = async (): Promise<never> => slip();
const never = (): Promise<never> => new Promise(() => {});
const machine = (config: object): AnyStateMachine => createMachine(config as never);
const onPoke = (actions: unknown): AnyStateMachine => machine({ on: { poke: { actions } } });
const callback = (run: (args: Parameters<Parameters<typeof fromCallback>[0]>[0]) => unknown): AnyActorLogic =>
  fromCallback(run as never);
const promise = (run: (args: Parameters<Parameters<typeof fromPromise>[0]>[0]) => unknown): AnyActorLogic =>
  fromPromise(run as never);

function source(
  subscribe: (observer: Required<Observer<unknown>>) => unknown,
  unsubscribe: () => void = () => {},
): never {
  return { subscribe: (observer: never) => (subscribe(observer), { unsubscribe }) } as never;
}

const PROMISES: Slip[] = [
  { name: "throws at once", child: () => promise(slip) },
  { name: "emits null", child: () => promise(async (args) => args.emit(null as never)) },
  ...[slip, rejecting].map((listener) => ({
    name: `has an abort listener that is ${listener.name}`,
    child: () => promise(({ signal }) => (signal.addEventListener("abort", listener), never())),
    insteadOfExit: "working, left",
  })),
  {
    name: "has an onabort that throws",
    child: () => promise(({ signal }) => (Object.assign(signal, { onabort: slip }), never())),
    insteadOfExit: "working, left",
  },
];

const CALLBACKS: Slip[] = [
  { name: "throws at its start", child: () => callback(slip) },
  { name: "is async and rejects", child: () => callback(rejecting), insteadOfExit: "handled" },
  { name: "has a listener that throws", child: (kit) => callback(({ receive }) => (receive(slip), kit.cleanup)) },
  {
    name: "has a listener that rejects",
    child: (kit) => callback(({ receive }) => (receive(rejecting), kit.cleanup)),
    insteadOfExit: "handled",
  },
  { name: "has a listener and a cleanup that throw", child: () => callback(({ receive }) => (receive(slip), slip)) },
  { name: "has a cleanup that throws", child: () => callback(() => slip), durable: "working, left" },
  { name: "has a cleanup that rejects", child: () => callback(() => rejecting), insteadOfExit: "working, left" },
  {
    name: "emits null later",
    child: (kit) => callback((args) => (kit.later(() => args.emit(null as never)), kit.cleanup)),
    insteadOfExit: "handled",
  },
  ...[slip, rejecting].map((observer) => ({
    name: `adds an inspector that is ${observer.name}`,
    child: (kit: Kit) =>
      callback(({ system, sendBack }) => {
        system.inspect(observer);
        kit.later(() => sendBack({ type: "frame" }));
      }),
    insteadOfExit: "working, left",
  })),
];

const OBSERVABLES: Slip[] = [fromObservable, fromEventObservable].flatMap((from) => [
  { name: `${from.name} throws at its creation`, child: () => from(slip) },
  { name: `${from.name} returns no observable`, child: () => from(() => null as never) },
  { name: `${from.name} throws in subscribe`, child: () => from(() => source(slip)) },
  {
    name: `${from.name} throws in unsubscribe`,
    child: () => from(() => source(() => {}, slip)),
    durable: "working, left",
  },
  { name: `${from.name} rejects at its creation`, child: () => from(rejecting as never), insteadOfExit: "handled" },
  {
    name: `${from.name} rejects in subscribe`,
    child: () => from(() => ({ subscribe: rejecting }) as never),
    insteadOfExit: "handled",
  },
  {
    name: `${from.name} rejects in unsubscribe`,
    child: () => from(() => source(() => {}, rejecting)),
    insteadOfExit: "working, left",
  },
]);

const TRANSITIONS: Slip[] = [
  { name: "throws for its first state", child: () => fromTransition((state) => state, slip) },
  {
    name: "emits null",
    child: () => fromTransition((state, _, scope) => (scope.emit(null as never), state), undefined),
  },
];

const MACHINES: Slip[] = [
  { name: "throws in its context", child: () => machine({ context: slip }) },
  { name: "throws in a guard", child: () => machine({ on: { poke: { guard: slip } } }) },
  { name: "throws in a delay", child: () => onPoke(raise({ type: "x" }, { delay: slip })) },
  { name: "throws in an action", child: () => onPoke(slip), durable: "working, left" },
  {
    name: "has an action that rejects",
    child: () => onPoke(rejecting),
    insteadOfExit: "failed",
    durable: "working, left",
  },
  { name: "sends to an unknown child", child: () => onPoke(sendTo("nobody", { type: "x" })) },
  { name: "emits null", child: () => onPoke(emit(() => null as never)) },
  {
    name: "throws in its output",
    child: () => machine({ initial: "a", states: { a: { type: "final" } }, output: slip }),
  },
  {
    name: "spawns itself without end",
    child: () => {
      const self: AnyStateMachine = machine({ entry: spawnChild("self") });
      return Object.assign(self.implementations.actors, { self }).self;
    },
  },
];

/** XState awaits none of these functions. A durable actor cannot store the promise that some of them leave behind. */
const UNAWAITED: Slip[] = [
  { name: "assign of a field", child: () => onPoke(assign({ user: rejecting })), durable: "failed" },
  {
    name: "input",
    child: () => machine({ invoke: { src: machine({}), input: rejecting } }),
  },
  { name: "reducer", child: () => fromTransition(rejecting as never, 0), durable: "failed" },
].map((each) => ({ ...each, name: `${each.name} rejects`, insteadOfExit: "working, left" }));

function throwing(what: string, thrown: () => unknown): Slip[] {
  const fail = (): never => {
    throw thrown();
  };
  return [
    { name: `a promise rejects with ${what}`, child: () => promise(async () => fail()) },
    { name: `a callback's listener throws ${what}`, child: () => callback(({ receive }) => receive(fail)) },
    {
      name: `an observable fails with ${what}`,
      child: (kit) => fromObservable(() => source((observer) => kit.later(() => observer.error(thrown())))),
    },
    { name: `a transition throws ${what}`, child: () => fromTransition(fail, undefined) },
    { name: `a machine's assign throws ${what}`, child: () => onPoke(assign(fail)) },
    { name: `the parent's assign throws ${what}`, child: () => callback(() => {}), go: assign(fail) },
  ];
}

function sending(what: string, value: unknown): Slip[] {
  const event = (): never => value as never;
  const isNothing = value === null || value === undefined;
  const receivers = {
    promise: () => promise(never),
    callback: (kit: Kit) => callback(() => kit.cleanup),
    observable: (kit: Kit) => fromObservable(() => source(() => {}, kit.cleanup)),
    transition: () => fromTransition((state) => state, 0),
    machine: () => machine({}),
  };
  return [
    {
      name: `a callback sends back ${what} at once`,
      child: () => callback(({ sendBack }) => sendBack(value as never)),
    },
    {
      name: `a callback sends back ${what} later`,
      child: (kit) => callback(({ sendBack }) => (kit.later(() => sendBack(value as never)), kit.cleanup)),
    },
    {
      name: `an observable sends ${what}`,
      child: (kit) =>
        fromEventObservable(() => source((observer) => kit.later(() => observer.next(value)), kit.cleanup)),
    },
    { name: `a machine sends its parent ${what}`, child: () => onPoke(sendParent(event)) },
    { name: `a machine raises ${what}`, child: () => onPoke(raise(event)) },
    { name: `a machine delays ${what}`, child: () => onPoke(raise(event, { delay: 10 })) },
    { name: `the parent delays ${what}`, child: () => machine({}), go: raise(event, { delay: 10 }) },
    ...Object.entries(receivers).flatMap(([kind, child]) => [
      { name: `the parent sends a ${kind} ${what}`, child, go: sendTo("child", event) },
      {
        name: `the parent sends a ${kind} ${what} after a delay`,
        child,
        go: sendTo("child", event, { delay: 10 }),
        durable: "failed",
        ...(isNothing && kind === "transition" && { insteadOfExit: "handled" }),
      },
    ]),
  ];
}

const named = (logic: string, slips: Slip[]): Slip[] =>
  slips.map((each) => ({ ...each, name: `${logic} ${each.name}` }));

export const SLIPS: readonly Slip[] = [
  ...named("a promise", PROMISES),
  ...named("a callback", CALLBACKS),
  ...OBSERVABLES,
  ...named("a transition", TRANSITIONS),
  ...named("a machine", MACHINES),
  ...named("an async", UNAWAITED),
  ...Object.entries(THROWN).flatMap(([what, thrown]) => throwing(what, thrown)),
  ...Object.entries(NONSENSE).flatMap(([what, value]) => sending(what, value)),
];

/** The machine begins in `idle`, so that each kind can start it. */
export function parentOf({ child, go = sendTo("child", { type: "poke" }) }: Slip, kit: Kit): AnyStateMachine {
  const invoke = { id: "child", src: "child", onDone: "done", onError: "handled" };
  const working = { invoke, on: { go: { actions: go }, leave: "left" } };
  const states = { idle: { on: { begin: "working" } }, working, done: {}, handled: {}, left: {} };
  return machine({ initial: "idle", states }).provide({ actors: { child: child(kit) as AnyActorLogic } });
}
