// What the trial's protocols share. Each builds its machines from a `Wiring`, so the search and the proofs run the same
// definitions. The search gets the plain actions; a proof gets actions whose events it can hold back.
import { sendToNode } from "fractal-tree";
import { actorKind, liveKind, sendToActor } from "fractal-tree/app";
import {
  type ActionFunction,
  type AnyActorLogic,
  type AnyStateMachine,
  assign,
  createMachine,
  type EventObject,
  fromPromise,
  type MachineConfig,
  type MachineContext,
  type ParameterizedObject,
  type ProvidedActor,
  sendParent,
} from "xstate";

/** The tested node. Its children are `site.top.NAME`, and an actor's name is `KIND/ID`. */
export const TOP = "site.top";

/** An event as its receiver reads it. A sender gives only the fields that the receiver needs. */
export type Message = { type: string; n: number; who: string; id: string; status: string };
export type Sent = Partial<Message> & EventObject;
export type Step<C> = { context: C; event: Message };
export type Config<C extends MachineContext> = MachineConfig<C, Message>;
export type Action<C extends MachineContext> = ActionFunction<
  C,
  EventObject,
  Message,
  undefined,
  ProvidedActor,
  ParameterizedObject,
  ParameterizedObject,
  string,
  EventObject
>;

export type View = { value: unknown; context: unknown };
export type Views = Readonly<Record<string, View | undefined>>;
export type Actor = { id: string } & (
  | { durable: ReturnType<typeof durableKind> }
  | { live: ReturnType<typeof unstoredKind> }
);
export interface Tree {
  machine: AnyStateMachine;
  children: { id: string; machine: AnyStateMachine }[];
}

export interface Bug {
  /** A race needs a late or lost event, a crash, or a timer that crosses a message. */
  cause: "race" | "plain";
  /** `wrong` breaks the check. The others break `eventually`, with or without events that go on for ever. */
  effect: "wrong" | "moving" | "waiting";
  /** A script for proof.ts. */
  proof: string;
}

export interface Protocol<Name extends string = string> {
  bugs: Record<Name, Bug>;
  samples: string[];
  /** The outcomes of the invocation `work`, which stands for each machine's I/O. */
  outcomes: ({ output: undefined } | { error: Error })[];
  outside: object;
  reset(): void;
  build(wiring: Wiring, bug: Name | undefined): Tree;
  check(top: View, views: Views): void;
  eventually(top: View, views: Views): boolean;
}

export const SUCCEEDS = [{ output: undefined }];
export const MAY_FAIL = [{ output: undefined }, { error: new Error("refused") }];

const durableKind = (name: string, machine: AnyStateMachine) => actorKind(name, machine);
const unstoredKind = (name: string, machine: AnyStateMachine) => liveKind(name, machine);

export const pathOf = (name: string): string => (name === "top" ? TOP : `${TOP}.${name}`);
export const isActor = (name: string): boolean => name.includes("/");

/** Guards a transition against the answer to an earlier request. */
export const isCurrent = ({ context, event }: Step<{ n: number }>): boolean => event.n === context.n;
export const always = (): boolean => true;

/** Enters `state` again after `ms`, which repeats the request in its `entry`. */
export const repeat = (ms: number, state: string) => ({ [ms]: { target: state, reenter: true } });

export class Wiring {
  readonly actors = new Map<string, Actor>();

  /** The tools to write the machine `name`. */
  part<C extends MachineContext>(name: string) {
    const send = (to: string, event: (step: Step<C>) => Sent) => this.send<C>(name, to, event);
    const [kind = "", id = ""] = name.split("/");
    return {
      send,
      /** Sends the number in the context. */
      tell: (to: string, type: string) => send(to, ({ context }) => ({ type, n: context["n"], who: name })),
      /** Sends the number in the event. */
      answer: (to: string, type: string) => send(to, ({ event }) => ({ type, n: event.n, who: name })),
      set: (change: (step: Step<C>) => Partial<C>) => assign(change as never) as unknown as Action<C>,
      machine: (config: Config<C>, actors = {}) => this.machine(name, config, actors),
      child: (config: Config<C>) => ({ id: name, machine: this.machine(name, config, {}) }),
      durable: (config: Config<C>) =>
        this.actors.set(name, { id, durable: durableKind(kind, this.machine(name, config, {})) }),
      live: (config: Config<C>) =>
        this.actors.set(name, { id, live: unstoredKind(kind, this.machine(name, config, {})) }),
    };
  }

  protected send<C extends MachineContext>(from: string, to: string, event: (step: Step<C>) => Sent): Action<C> {
    if (to === "top" && !isActor(from)) return sendParent(event as never) as unknown as Action<C>;
    if (!isActor(to)) return sendToNode(pathOf(to), event as never) as unknown as Action<C>;
    const [kind, id] = to.split("/");
    const actor = this.actors.get(to);
    const target = actor && "live" in actor ? actor.live : kind;
    return sendToActor(target as never, id as never, event as never) as unknown as Action<C>;
  }

  protected machine<C extends MachineContext>(
    name: string,
    config: Config<C>,
    actors: Record<string, AnyActorLogic>,
  ): AnyStateMachine {
    const work = fromPromise(async () => {});
    return createMachine({ id: name, ...config } as never, { actors: { work, ...actors } } as never);
  }
}
