/**
 * The machine of the simulated actors. It writes each event that it applies into its context, so a stored snapshot is
 * also the actor's history. Version 2 renames a state that has a timer, and version 3 only corrects the migration.
 */
import {
  type AnyStateMachine,
  assign,
  cancel,
  enqueueActions,
  fromPromise,
  raise,
  sendParent,
  setup,
  stopChild,
} from "xstate";
import {
  type ActorKind,
  actorKind,
  type ActorRetention,
  sendToActor,
  type StoredSnapshot,
} from "../../../src/actors.js";

export const KIND = "recorder";

/**
 * What callers send. `arm` starts an `after`, `remind` a delayed event, `work` a promise, `hire` an invoked machine and
 * `spawn` a spawned one; the type after each of these cancels it. `tell` sends two messages.
 */
export type CallType =
  | "add"
  | "fail"
  | "arm"
  | "disarm"
  | "remind"
  | "forget"
  | "work"
  | "abandon"
  | "hire"
  | "dismiss"
  | "spawn"
  | "stop"
  | "tell"
  | "finish";

export interface RecorderEvent {
  readonly type: CallType | "alarm" | "reminder" | "result" | "message" | "progress" | "report";
  /** Names the call that caused the event. With the type, it is unique in a run. */
  readonly op: string;
  /** The length of a timer or an invocation. */
  readonly ms?: number;
  /** The receiver of a `tell`, the sender of a `message`, or the `op` to `forget` or `stop`. */
  readonly other?: string;
}

/** An event that was applied, and the time on its host's clock. */
export interface Entry extends RecorderEvent {
  readonly atMs: number;
}

export interface RecorderInput {
  readonly id: string;
  /** Names the call that created the actor, and so tells it from a deleted one with the same id. */
  readonly life: string;
}

/** An event, and the life of the actor that applied it. */
export interface Applied {
  readonly event: RecorderEvent;
  readonly life: string;
}

export interface RecorderContext extends RecorderInput {
  readonly log: readonly Entry[];
  readonly alarm: RecorderEvent | null;
}

/** The process in which the machine runs. */
export interface Environment {
  nowMs(): number;
  /** Called inside a step. It throws to fail the step. */
  applying(event: RecorderEvent): void;
  acted(effect: "action" | "emit", applied: Applied): void;
  work(cause: Applied, self: object): Promise<void>;
  /** Sends a message in place of `sendToActor`, which plain XState cannot run. */
  readonly send?: () => void;
}

export function nameOf({ type, op }: RecorderEvent): string {
  return `${type} ${op}`;
}

/** The `op`s of the messages that one `tell` sends, in order. */
export function messagesOf({ op }: RecorderEvent): readonly string[] {
  return [`${op}.1`, `${op}.2`];
}

interface Args {
  readonly context: RecorderContext;
  readonly event: RecorderEvent;
}

function jobOf(environment: Environment) {
  return fromPromise<string, Applied>(({ input, self }) => environment.work(input, self).then(() => input.event.op));
}

/** The child machine. It tells its parent of its `progress` after a timer, and sends a `report` after a promise. */
function childMachine(environment: Environment) {
  return setup({
    types: { context: {} as Applied, input: {} as Applied },
    actors: { job: jobOf(environment) },
    delays: { pause: ({ context }) => context.event.ms ?? 0 },
  }).createMachine({
    id: "child",
    context: ({ input }) => input,
    initial: "waiting",
    states: {
      waiting: { after: { pause: "working" } },
      working: {
        entry: sendParent(({ context }) => ({ type: "progress", op: context.event.op })),
        invoke: {
          id: "job",
          src: "job",
          input: ({ context: { event, life } }) => ({ event: { ...event, type: "progress" as const }, life }),
          onDone: { target: "done", actions: sendParent(({ event }) => ({ type: "report", op: event.output })) },
        },
      },
      done: { type: "final" },
    },
  });
}

function causeOf({ context, event }: Args): Applied {
  return { event, life: context.life };
}

export function recorderMachine(environment: Environment, version: number): AnyStateMachine {
  const armed = version === 1 ? "armed" : "set";
  const message = (place: number): ((args: never, params: never) => void) =>
    environment.send ??
    sendToActor(
      KIND,
      ({ event }: Args) => event.other ?? "",
      ({ context, event }: Args) => ({ type: "message", op: messagesOf(event)[place], other: context.id }),
    );
  return setup({
    types: { context: {} as RecorderContext, events: {} as RecorderEvent, input: {} as RecorderInput },
    actors: { job: jobOf(environment), child: childMachine(environment) },
    delays: { alarm: ({ event }) => event.ms ?? 0 },
    actions: {
      // The effects come first, so that a step that fails has some to discard.
      record: enqueueActions(({ enqueue, context: { life }, event: trigger }, given: unknown) => {
        const event = (given ?? trigger) as RecorderEvent;
        const applied = { type: "applied", event, life };
        enqueue(() => environment.acted("action", applied));
        enqueue.emit(applied);
        enqueue.assign({ log: ({ context }) => [...context.log, { ...event, atMs: environment.nowMs() }] });
        enqueue.assign(() => (environment.applying(event), {}));
      }),
      first: message(0) as () => void,
      second: message(1) as () => void,
    },
  }).createMachine({
    id: KIND,
    version: String(version),
    context: ({ input }) => ({ ...input, log: [], alarm: null }),
    initial: "open",
    states: {
      open: {
        type: "parallel",
        on: {
          add: { actions: "record" },
          fail: { actions: ["first", "record"] },
          tell: { actions: ["first", "second", "record"] },
          message: { actions: "record" },
          remind: {
            actions: [
              "record",
              enqueueActions(({ enqueue, event: { op, ms = 0 } }) =>
                enqueue(raise({ type: "reminder", op }, { id: op, delay: ms })),
              ),
            ],
          },
          reminder: { actions: "record" },
          forget: { actions: ["record", cancel(({ event }) => event.other ?? "")] },
          spawn: {
            actions: [
              "record",
              enqueueActions((args) => args.enqueue.spawnChild("child", { id: args.event.op, input: causeOf(args) })),
            ],
          },
          stop: { actions: ["record", stopChild(({ event }) => event.other ?? "")] },
          progress: { actions: "record" },
          report: { actions: "record" },
          finish: { target: "finished", actions: "record" },
        },
        states: {
          alarm: {
            initial: "off",
            on: {
              arm: { target: `.${armed}`, actions: ["record", assign({ alarm: ({ event }) => event })] },
              disarm: { target: ".off", actions: "record" },
            },
            states: {
              off: {},
              [armed]: {
                after: {
                  alarm: {
                    target: "off",
                    actions: {
                      type: "record",
                      params: ({ context }: Args) => ({ type: "alarm", op: context.alarm?.op }),
                    },
                  },
                },
              },
            },
          },
          child: {
            initial: "absent",
            on: { hire: { target: ".hired", actions: "record" }, dismiss: { target: ".absent", actions: "record" } },
            states: { absent: {}, hired: { invoke: { id: "hired", src: "child", input: causeOf, onDone: "absent" } } },
          },
          job: {
            initial: "idle",
            on: { work: { target: ".busy", actions: "record" }, abandon: { target: ".idle", actions: "record" } },
            states: {
              idle: {},
              busy: {
                invoke: {
                  id: "job",
                  src: "job",
                  input: causeOf,
                  onDone: {
                    target: "idle",
                    actions: {
                      type: "record",
                      params: ({ event }: { readonly event: { readonly output: string } }) => ({
                        type: "result",
                        op: event.output,
                      }),
                    },
                  },
                },
              },
            },
          },
        },
      },
      finished: { type: "final" },
    },
  });
}

export interface RecorderOptions {
  readonly version: number;
  readonly idleMs: number;
  readonly retention: ActorRetention;
  /** The actor that the migration of version 2 cannot convert. */
  readonly unmigratable: string | null;
}

export function recorderKind(environment: Environment, options: RecorderOptions): ActorKind {
  const { version, idleMs, retention, unmigratable } = options;
  return actorKind(KIND, recorderMachine(environment, version), {
    idleMs,
    retention,
    recentEvents: 2,
    retry: { maxAttempts: 3, initialDelayMs: 50 },
    onEmit: (applied: Applied) => environment.acted("emit", applied),
    migrate: (snapshot, from) => {
      if (version === 2 && snapshot.context["id"] === unmigratable) throw new Error("injected: the migration fails");
      return from === "1" ? renamed(snapshot) : snapshot;
    },
  });
}

function renamed(snapshot: StoredSnapshot): StoredSnapshot {
  const { open } = snapshot.value as { readonly open: Readonly<Record<string, string>> };
  if (open["alarm"] !== "armed") return snapshot;
  const timers = (snapshot.timers ?? []).map((timer) =>
    timer.state === undefined ? timer : { ...timer, state: `${KIND}.open.alarm.set` },
  );
  return { ...snapshot, value: { open: { ...open, alarm: "set" } }, timers };
}
