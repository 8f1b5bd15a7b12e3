/**
 * The user's machine that every node of the simulation runs, and its four functions of the snapshot.
 *
 * It loads for a while, and then follows the plan: the root reads it from a database, and the others get it from their
 * parent. It sends _notes_, which are numbered events: on request, to each child that it lists, and from its final state.
 */
import { assign, enqueueActions, fromCallback, sendParent, setup } from "xstate";
import {
  type MachineOptions,
  type Node,
  nodeDocument,
  type NodeDocumentEvent,
  nodeOf,
  sendToNode,
} from "../../../src/index.js";
import { lastToken, parentPath, pathBelow } from "../../../src/tree/protocol/path.js";
import { listedBy, type Plan, planBelow, ROOT } from "./plan.js";

export interface Args {
  readonly path: string;
  /** 0 for a node that no machine lists. */
  readonly version: number;
}

export interface Note {
  readonly type: "note";
  /** The id of the sender's run. */
  readonly from: number;
  readonly to: string;
  /** Counts the notes of the sender's run. */
  readonly seq: number;
  readonly kind: "requested" | "greeting" | "farewell";
  /** The version of the child that a greeting is for; otherwise 0. */
  readonly version: number;
}

/** How a note names its target. `"nearest"` uses `sendParent` or a relative path, where one of them reaches it. */
export type Addressing = "nearest" | "fullPath";

interface Draft extends Pick<Note, "to" | "kind" | "version"> {
  readonly addressing: Addressing;
}

/** What the world outside the tree tells a machine. */
export type Stimulus =
  | { readonly type: "send"; readonly to: string; readonly addressing: Addressing }
  | { readonly type: "trouble"; readonly reason: string | null }
  | { readonly type: "finish" }
  | { readonly type: "crash" }
  | NodeDocumentEvent<Plan | undefined>;

interface Context extends Args {
  readonly runId: number;
  readonly plan: Plan | undefined;
  readonly trouble: string | null;
  readonly notes: number;
}

/** The machine's side effects. */
export interface MachinePort {
  nextRunId(): number;
  loadMs(path: string): number;
  /** Throws if the machine is to crash in its first step. */
  initialize(path: string): void;
  started(run: Args & { readonly runId: number }, node: Node, send: (stimulus: Stimulus) => void): void;
  ended(runId: number, how: "stopped" | "crashed" | "finished"): void;
  /** Calls back with the plan, at once and after each change. Returns the function that ends this. */
  followPlan(listener: (plan: Plan) => void): () => void;
  gotPlan(runId: number, plan: Plan | undefined): void;
  sent(note: Note): void;
  received(runId: number, note: Note): void;
}

export type PlanMachine = ReturnType<typeof createPlanMachine>;

export function createPlanMachine(port: MachinePort) {
  const base = setup({
    types: { context: {} as Context, input: {} as Args, events: {} as Stimulus | Note },
    actors: {
      nodeDocument,
      database: fromCallback(({ sendBack }) =>
        port.followPlan((document) => sendBack({ type: "node.document", document })),
      ),
      world: fromCallback<Stimulus, Context>(({ input, system, sendBack }) => {
        port.started(input, nodeOf(system), sendBack);
        return () => port.ended(input.runId, "stopped");
      }),
    },
    actions: {
      sendNotes: enqueueActions(({ context, enqueue }, drafts: readonly Draft[]) => {
        for (const [at, { addressing, ...draft }] of drafts.entries()) {
          const note: Note = { type: "note", from: context.runId, seq: context.notes + at, ...draft };
          const isForParent = addressing === "nearest" && note.to === parentPath(context.path);
          const relative = addressing === "nearest" ? pathBelow(context.path, note.to) : null;
          enqueue(() => port.sent(note));
          if (isForParent) enqueue(sendParent(note));
          else enqueue(sendToNode(relative || note.to, note));
        }
        enqueue.assign({ notes: context.notes + drafts.length });
      }),
    },
    delays: { load: ({ context }) => port.loadMs(context.path) },
  });

  return base.createMachine({
    id: "planned",
    context: ({ input }) => ({ ...input, runId: port.nextRunId(), plan: undefined, trouble: null, notes: 0 }),
    entry: ({ context }) => port.initialize(context.path),
    invoke: { src: "world", input: ({ context }) => context },
    initial: "loading",
    states: {
      loading: {
        after: {
          load: [{ guard: ({ context }) => context.path === ROOT, target: "leading" }, { target: "following" }],
        },
      },
      leading: { invoke: { src: "database" } },
      following: { invoke: { src: "nodeDocument" } },
      finished: {
        type: "final",
        entry: [
          ({ context }) => port.ended(context.runId, "finished"),
          { type: "sendNotes", params: ({ context }) => [farewellOf(context)] },
        ],
      },
    },
    on: {
      "node.document": {
        actions: [
          ({ context, event }) => port.gotPlan(context.runId, event.document),
          { type: "sendNotes", params: ({ context, event }) => greetingsFor(event.document, context) },
          assign({ plan: ({ event }) => event.document }),
        ],
      },
      send: {
        actions: {
          type: "sendNotes",
          params: ({ event: { to, addressing } }) => [{ to, addressing, kind: "requested", version: 0 }],
        },
      },
      note: { actions: ({ context, event }) => port.received(context.runId, event) },
      trouble: { actions: assign({ trouble: ({ event }) => event.reason }) },
      finish: ".finished",
      crash: {
        actions: ({ context }) => {
          port.ended(context.runId, "crashed");
          throw new Error("a planned crash");
        },
      },
    },
  });
}

/** One for each child that the plan adds or replaces. */
function greetingsFor(plan: Plan | undefined, context: Context): Draft[] {
  return listedBy(plan, context.path)
    .filter(([path, version]) => context.plan?.[path] !== version)
    .map(([to, version]) => ({ to, version, kind: "greeting", addressing: "nearest" }));
}

function farewellOf({ path }: Context): Draft {
  return { to: parentPath(path) ?? ROOT, kind: "farewell", version: 0, addressing: "nearest" };
}

/** With `"own"`, each child gets only its part of the plan. */
export type DocumentKind = "shared" | "own";

export function machineOptionsFor(documents: DocumentKind): MachineOptions<PlanMachine> {
  return {
    children: ({ context }) =>
      listedBy(context.plan, context.path).map(([path, version]) => ({ id: lastToken(path), args: { path, version } })),
    document: ({ context: { plan, path } }) =>
      plan === undefined || documents === "shared" ? plan : (id: string) => planBelow(plan, `${path}.${id}`),
    reported: ({ context }, children) => [
      labelOf(context),
      ...children.flatMap(({ link, reported }) => (link === "alive" ? (reported ?? []) : [])),
    ],
    trouble: ({ context }) => context.trouble,
  };
}

/** A machine's entry in the roll-up of reported states. */
export function labelOf({ path, version }: Args): string {
  return `${path}@${version}`;
}
