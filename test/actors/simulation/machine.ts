/**
 * The machine of the simulated actors. It writes each event that it applies into its context, so a stored snapshot is
 * also the actor's history. Version 2 renames a state that has a timer, and version 3 only corrects the migration.
 */
import {
  type AnyActorRef,
  type AnyStateMachine,
  assign,
  cancel,
  enqueueActions,
  fromCallback,
  fromPromise,
  raise,
  sendParent,
  setup,
  stopChild,
} from "xstate";
import { type ActorKind, actorKind, sendToActor, type StoredSnapshot } from "../../../src/actors.js";
import { sendToNode } from "../../../src/index.js";
import { type Applied, messagesOf, type RecorderContext, type RecorderEvent, type RecorderInput } from "./events.js";
import type { Settings } from "./settings.js";

export const KIND = "recorder";

/** The process in which the machine runs. */
export interface Environment {
  nowMs(): number;
  /** Called inside a step. It throws to fail the step. */
  applying(event: RecorderEvent): void;
  acted(effect: "action" | "emit", applied: Applied): void;
  work(job: Job, self: object, signal: AbortSignal): Promise<void>;
  /** Sends the events of an `echo` or a `stream` to their actor. */
  produce(cause: Applied, send: (event: RecorderEvent) => void): void;
  /** The node to which each step reports with `sendToNode`, if any. */
  readonly listenerPath?: string | undefined;
  /** Plain XState cannot run `sendToActor`. */
  readonly isPlain: boolean;
}

/** The input of a promise. */
export interface Job extends Applied {
  /** Absent in a child machine. */
  readonly parent?: AnyActorRef;
}

/** The output of a promise. An instance of a class cannot be stored, and the machine keeps only its `op`. */
class Receipt {
  readonly op: string;

  constructor(op: string) {
    this.op = op;
  }
}

/** Above the default of `maxSnapshotBytes`. */
const BLOAT_BYTES = 270_000;

interface Args {
  readonly context: RecorderContext;
  readonly event: RecorderEvent;
}

function jobOf(environment: Environment) {
  return fromPromise<Receipt, Job>(async ({ input, self, signal }) => {
    await environment.work(input, self, signal);
    return new Receipt(input.event.op);
  });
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
          input: ({ context: { event, life, id } }) => ({ event: { ...event, type: "progress" as const }, life, id }),
          onDone: { target: "done", actions: sendParent(({ event }) => ({ type: "report", op: event.output.op })) },
        },
      },
      done: { type: "final" },
    },
  });
}

function causeOf({ context, event }: Args): Applied {
  return { event, life: context.life, id: context.id };
}

export function recorderMachine(environment: Environment, version: number): AnyStateMachine {
  const armed = version === 1 ? "armed" : "set";
  return setup({
    types: { context: {} as RecorderContext, events: {} as RecorderEvent, input: {} as RecorderInput },
    actors: {
      job: jobOf(environment),
      child: childMachine(environment),
      source: fromCallback<RecorderEvent, Applied>(({ input, sendBack }) => environment.produce(input, sendBack)),
    },
    delays: { alarm: ({ event }) => event.ms ?? 0 },
    actions: {
      // The effects come first, so that a step that fails has some to discard.
      record: enqueueActions(({ enqueue, context: { life, id }, event: trigger }, given: unknown) => {
        const { padding: _padding, ...event } = (given ?? trigger) as RecorderEvent;
        const applied = { type: "applied", event, life, id };
        enqueue(() => environment.acted("action", applied));
        enqueue.emit(applied);
        if (environment.listenerPath !== undefined) enqueue(sendToNode(environment.listenerPath, applied));
        enqueue.assign({ log: ({ context }) => [...context.log, { ...event, atMs: environment.nowMs() }] });
        enqueue.assign({ blankFields: ({ context }) => Object.keys(context.blank).length });
        enqueue.assign(() => (environment.applying(event), {}));
      }),
      send: enqueueActions(({ enqueue, context, event }) => {
        if (environment.isPlain) return;
        for (const message of messagesOf(event, context.id)) enqueue(sendToActor(KIND, event.other ?? "", message));
      }),
    },
  }).createMachine({
    id: KIND,
    version: String(version),
    context: ({ input }) => ({ ...input, log: [], alarm: null, blank: { field: undefined }, blankFields: 1 }),
    initial: "open",
    states: {
      open: {
        type: "parallel",
        on: {
          add: { actions: "record" },
          fail: { actions: ["send", "record"] },
          bloat: { actions: ["record", assign({ ballast: "x".repeat(BLOAT_BYTES) })] },
          tell: { actions: ["send", "record"] },
          message: { actions: ["send", "record"] },
          echo: {
            actions: ["record", (args) => environment.produce(causeOf(args), (event) => args.self.send(event))],
          },
          stream: {
            actions: [
              "record",
              enqueueActions((args) => args.enqueue.spawnChild("source", { id: args.event.op, input: causeOf(args) })),
            ],
          },
          own: { actions: "record" },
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
                  input: (args) => ({ ...causeOf(args), parent: args.self }),
                  // The state is not left, so the finished promise remains its child.
                  onDone: {
                    actions: {
                      type: "record",
                      params: ({ event }: { readonly event: { readonly output: Receipt } }) => ({
                        type: "result",
                        op: event.output.op,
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

export function recorderKind(environment: Environment, version: number, settings: Settings): ActorKind {
  const { idleMs, retention, kind, unmigratable } = settings;
  return actorKind(KIND, recorderMachine(environment, version), {
    idleMs,
    retention,
    ...kind,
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
