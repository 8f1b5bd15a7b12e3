/**
 * The life of a command as its caller sees it. Every accepted command ends in exactly one final state.
 */
import { setup } from "xstate";
import { lifecycleTable } from "../state/lifecycle.js";

/** How a command ended. */
export type CommandStatus = "completed" | "failed" | "cancelled" | "timedOut" | "notStarted" | "unknown";

export type CommandState = "queued" | "sent" | "waiting" | "cancelling" | CommandStatus;

export type CommandEvent =
  /** Handed to the link, within the child's credit. */
  | { readonly type: "command.sent" }
  /** The executor returned a result. */
  | { readonly type: "command.completed" }
  /** The handler threw. */
  | { readonly type: "command.failed" }
  /** The executor confirms that it was cancelled. */
  | { readonly type: "command.cancelled" }
  /** The deadline passed. */
  | { readonly type: "command.expired" }
  /** Refused before it began: overloaded, unknown, draining, no such child. */
  | { readonly type: "command.refused" }
  /** The executor was lost after the command may have begun. */
  | { readonly type: "command.lost" }
  /** The executor has left in order without beginning it. */
  | { readonly type: "command.returned" }
  /** The executor was lost, but the command is idempotent: it waits to be sent again. */
  | { readonly type: "command.postponed" }
  /** The caller wants it stopped. */
  | { readonly type: "command.cancel" };

const finals = {
  completed: { type: "final", description: "The handler returned a result." },
  failed: { type: "final", description: "The handler threw." },
  cancelled: { type: "final", description: "The caller stopped it." },
  timedOut: { type: "final", description: "The deadline passed first." },
  notStarted: { type: "final", description: "The handler certainly did not start." },
  unknown: { type: "final", description: "The target node was lost, and the handler may have started." },
} as const;

export const commandMachine = setup({ types: { events: {} as CommandEvent } }).createMachine({
  id: "command",
  description: "One command as its caller sees it.",
  initial: "queued",
  states: {
    queued: {
      description:
        "The command waits at the caller's node until the child is ready and has capacity. It has not started.",
      on: {
        "command.sent": "sent",
        "command.cancel": "notStarted",
        "command.expired": "notStarted",
        "command.refused": "notStarted",
      },
    },
    sent: {
      description: "The command is on its way to the target node, or is running there.",
      on: {
        "command.completed": "completed",
        "command.failed": "failed",
        "command.cancelled": "cancelled",
        "command.cancel": "cancelling",
        "command.expired": "timedOut",
        "command.refused": "notStarted",
        "command.lost": "unknown",
        "command.returned": "queued",
        "command.postponed": "waiting",
      },
    },
    waiting: {
      description:
        "The command may have started, but got no answer. It is resent with the same id once the target is back.",
      on: {
        "command.sent": "sent",
        "command.cancel": "cancelling",
        "command.expired": "timedOut",
        "command.refused": "notStarted",
        "command.lost": "unknown",
        "command.postponed": "waiting",
      },
    },
    cancelling: {
      description: "The target node is told to stop the command, now or when it reconnects.",
      on: {
        "command.completed": "completed",
        "command.failed": "failed",
        "command.cancelled": "cancelled",
        "command.expired": "cancelled",
        "command.refused": "notStarted",
        "command.lost": "unknown",
        "command.postponed": "cancelled",
      },
    },
    ...finals,
  },
});

export type CommandEventType = CommandEvent["type"];

export const commandTable = lifecycleTable<CommandState, CommandEventType>(commandMachine);
