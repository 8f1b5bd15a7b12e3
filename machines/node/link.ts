/**
 * A link as the parent sees it: one child's attachment, in SWIM's words (alive, suspect, dead, left).
 *
 * A suspect child keeps its session and its commands: it may only be busy. Only a dead one loses both.
 */
import { setup } from "xstate";
import { lifecycleTable } from "../state/lifecycle.js";

export type LinkState = "absent" | "opening" | "alive" | "suspect" | "dead" | "failed" | "left";

export type LinkEvent =
  /** A session was opened with the child: COORD_INIT was answered. */
  | { readonly type: "session.opened" }
  /** COORD_READY: the child's subtree is ready. */
  | { readonly type: "child.ready" }
  /** Silent for longer than its promise and its habits explain. */
  | { readonly type: "child.silent" }
  /** Heard again. */
  | { readonly type: "child.heard" }
  /** Silent for at least `deadMs`. */
  | { readonly type: "child.died" }
  /** The child reported that it failed. */
  | { readonly type: "child.failed" }
  /** The child took leave in order, or acknowledged its shutdown. */
  | { readonly type: "child.left" }
  /** The parent begins another attempt to coordinate: how the child ended in an earlier one does not fail this one. */
  | { readonly type: "child.expected" };

export const linkMachine = setup({ types: { events: {} as LinkEvent } }).createMachine({
  id: "link",
  description: "One child as its parent sees it.",
  initial: "absent",
  states: {
    absent: {
      description: "The child is expected, but has not contacted this parent yet.",
      on: { "session.opened": "opening" },
    },
    opening: {
      description: "A session is open; the child's subtree is not ready yet.",
      on: {
        "session.opened": "opening",
        "child.ready": "alive",
        "child.failed": "failed",
        "child.died": "dead",
        "child.left": "left",
      },
    },
    alive: {
      description: "The child is ready, and its heartbeats arrive on time.",
      on: {
        "session.opened": "opening",
        "child.silent": "suspect",
        "child.failed": "failed",
        "child.died": "dead",
        "child.left": "left",
      },
    },
    suspect: {
      description: "The child is silent. The parent keeps its session and commands.",
      on: {
        "session.opened": "opening",
        "child.heard": "alive",
        "child.failed": "failed",
        "child.died": "dead",
        "child.left": "left",
      },
    },
    dead: {
      description: "Silent for too long; its session is closed. It may come back under a new session.",
      on: { "session.opened": "opening", "child.expected": "absent" },
    },
    failed: {
      description: "The child reported a failure. It recovers by itself and announces itself again.",
      on: { "session.opened": "opening", "child.left": "left", "child.died": "dead", "child.expected": "absent" },
    },
    left: {
      description: "The child left gracefully. After a deploy, its new process announces itself.",
      on: { "session.opened": "opening" },
    },
  },
});

export type LinkEventType = LinkEvent["type"];

export const linkTable = lifecycleTable<LinkState, LinkEventType>(linkMachine);
