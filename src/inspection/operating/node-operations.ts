/**
 * What operators ask of any node, and what it answers. All of it is plain JSON.
 *
 * - `ft.node.restart` is addressed to the node that is to be restarted, but that node's parent performs and answers it.
 *   The parent first forwards the call to the node, with the same caller, and waits at most 3 s. If the node answers
 *   `FORBIDDEN`, the restart is rejected; any other result lets it proceed. The node itself does nothing on receiving
 *   the call, and answers `done: false`.
 * - `ft.node.record` records an operator's action under `path` if that path is in the receiving node's subtree, and
 *   otherwise under the node's own path. `done` is null if the action's outcome is not known.
 * - A _hold_ is an operator's pause of a node. The node sends a `status.report` with a sequence number when a hold
 *   begins or ends. When a new process opens a session for a child that was on hold, the parent MUST send
 *   `ft.node.hold` before any other command, so that the new process is paused too.
 * - If a pool finds that one of its members (replicas) is on hold and has unanswered calls, it sends the member
 *   `ft.node.giveBack`, which has no input and no result. The member then rejects, with `UNAVAILABLE`, the calls that
 *   are waiting for the hold to end. Only ancestors may call this operation.
 * - If a process answers an operator's action after a newer process has taken its path, the caller gets `unknown`,
 *   `EXECUTOR_LOST` instead of that answer.
 */
import type { Strategy } from "../../../machines/supervision/child-spec.js";
import type { LinkState } from "../../../machines/node/link.js";
import type { RouteRefusal } from "../../tree/protocol/direct.js";
import type { Incident } from "../incident.js";
import type { AbandonedHandler } from "../../tree/node/core/abandoned-handlers.js";
import type { LoggedEvent } from "../../tree/node/core/last-events.js";
import type { NodeHold } from "../../tree/node/handlers/hold.js";
import type { ServedOperation } from "../../tree/node/options/contract.js";
import type { Operation } from "../../tree/node/options/operation.js";
import type { ChildInfo } from "../../tree/node/owned-children/child-operations.js";
import type { TreeRow } from "../view/tree-view.js";

/** One node, as it sees itself. Times named `…AtMs` are milliseconds since 1970 by its clock. */
export interface NodeDetail extends Pick<
  TreeRow,
  "path" | "state" | "reasons" | "epoch" | "version" | "draining" | "machineState" | "trouble"
> {
  /** When it answered. */
  readonly atMs: number;
  /** Where it runs. */
  readonly process: { readonly hostname: string; readonly pid: number };
  /** When it entered its state. */
  readonly enteredAtMs: number;
  /** Why it FAILED last; null once it coordinates anew. */
  readonly failure: string | null;
  /** Null unless it is held. */
  readonly hold: NodeHold | null;
  /** Handlers of commands that may run at one time, or the lowest limit of an operation; null for any number. */
  readonly concurrency: number | null;
  /** It is the node of a pool: its children are the members. */
  readonly pool: boolean;
  /** How it restarts the children that it starts. */
  readonly strategy: Strategy;
  /** At most 200, those that are not alive first. */
  readonly children: readonly ChildDetail[];
  /** At most 50 of each state. Never with their inputs. */
  readonly calls: readonly CallUnderWay[];
  readonly operations: readonly ServedOperation[];
  /** The last 50 lines of its log, oldest first, also without a logger. An uneventful start leaves none. */
  readonly events: readonly LoggedEvent[];
  /** The latest direct routes that it did not let pass, at most 20; absent if there were none. */
  readonly routeRefusals?: readonly RouteRefusal[];
  /** The handlers that still run after their timeout and grace period, with at most 20 listed; absent if there are none. */
  readonly abandoned?: { readonly count: number; readonly oldest: readonly AbandonedHandler[] };
  /** Present for a minute after calls of the operation `name` have failed because too many waited for `target`. */
  readonly overload?: { readonly target: string; readonly name: string; readonly remedy: string };
  /** The children whose requests the option `confine` has rejected in the last ten minutes, with at most five listed. */
  readonly rejected?: {
    readonly count: number;
    readonly latest: readonly { readonly path: string; readonly message: string }[];
  };
  /** The processes of the listed children; absent if there are none. `args` and `output` need `revealPayloads`. */
  readonly programs?: readonly {
    readonly path: string;
    /** The file name of the program or script. */
    readonly name: string;
    readonly pid: number;
    readonly args?: readonly string[];
    /** The last lines of an `executable`. */
    readonly output?: { readonly stdout: string; readonly stderr: string };
  }[];
  /** Present for a node with the option `autonomous`. */
  readonly autonomous?: true;
  /** The reported state that a tool has asked for. `value` needs `revealPayloads`, and must fit into the answer. */
  readonly reported?: { readonly bytes: number; readonly value?: unknown };
  /** How many there are, listed or not: lists are also cut to what one message carries. */
  readonly totals: Readonly<Record<"children" | "operations" | CallUnderWay["state"], number>>;
  /** For each action, why it would do nothing now; empty if it would. Who may act is decided when somebody does. */
  readonly whyNot: Readonly<Record<NodeAction, string>>;
}

/** A child, as its parent sees it. */
export interface ChildDetail {
  readonly path: string;
  readonly link: LinkState;
  readonly critical: boolean;
  /** Why no calls reach it; empty while they do. */
  readonly problem: string;
  /** Null for a child that somebody else starts. */
  readonly supervision: Pick<ChildInfo, "state" | "restart" | "generation" | "restartsLeft"> | null;
}

/** A call without an answer. */
export interface CallUnderWay {
  readonly id: string;
  readonly name: string;
  /** `running` or `queued` at this node's handlers; `sent` to another node, or `unsent` while that cannot take it. */
  readonly state: "running" | "queued" | "sent" | "unsent";
  /** Who calls a handler, or where a call goes; empty if that is not known. */
  readonly peer: string;
  /** Until its deadline, milliseconds. */
  readonly remainingMs: number;
  /** It is an open stream, which has no deadline. */
  readonly isStream?: boolean;
}

/** What an operator can do to a node. */
export type NodeAction = "recover" | "drain" | "hold" | "release" | "restart";

/** What is recorded with an action. */
export interface NodeActionInput {
  /** The person who acts. */
  readonly by: string;
  /** @default "" */
  readonly reason?: string;
}

/** What came of an action. */
export interface NodeActionResult {
  readonly done: boolean;
  /** Its effect, or why it had none, for people. */
  readonly text: string;
}

/** An action that was carried out by other means, such as the retry of a task. */
export interface ActionRecord extends NodeActionInput {
  /** What was done: `retry`. */
  readonly action: string;
  /** To what: `task 17`. */
  readonly target: string;
  /** The node among whose incidents it stands, if that is in the subtree of the one that records. @default the one that records */
  readonly path?: string;
  /** Null if nobody knows, as after a timeout. */
  readonly done: boolean | null;
  /** Its effect, or why it had none or none is known, for people. */
  readonly text: string;
}

function builtIn<Input, Output>(name: string): Operation<Input, Output> {
  return Object.freeze({ command: `ft.node.${name}`, input: null, output: null });
}

const action = builtIn<NodeActionInput, NodeActionResult>;

/**
 * The operations that every node has for its operators. They pass full queues and need no readiness, only a session. A call fails
 * with FORBIDDEN where it is not allowed, and with UNKNOWN_COMMAND at a child that does not run fractal-tree.
 *
 * An `authorize` rule and `fractal-tree call` name them with the prefix `ft.node.`, as in `ft.node.hold`.
 *
 * @example
 * ```ts
 * const { done, text } = await node.call("shop.orders", nodeOperations.hold, { by: "ada", reason: "migration" });
 * ```
 */
export const nodeOperations = Object.freeze({
  /** The node's state, children, calls, operations and last events. */
  detail: builtIn<undefined, NodeDetail>("detail"),
  /** What the node remembers of its subtree, or of the part at `path`: the last 100 of each kind, oldest first. */
  incidents: builtIn<{ readonly path?: string }, readonly Incident[]>("incidents"),
  /** Calls missing children again; a root that has failed tries again at once. */
  recover: action("recover"),
  /** The node finishes what it accepted, and refuses new calls until it is restarted. */
  drain: action("drain"),
  /** Commands wait instead of starting, until `release` or their deadlines. What runs goes on. */
  hold: action("hold"),
  /** Ends a hold. */
  release: action("release"),
  /** The node's supervisor ends it in order and starts it again; answers when it is ready. */
  restart: action("restart"),
  /** Adds an action to the log and the incidents of the node. */
  record: builtIn<ActionRecord, undefined>("record"),
});
