/** The life of one key of the store. */
import { setup } from "xstate";

export type KeyEvent =
  | { readonly type: "key.put" }
  /** Put for as long as the writer's lease lasts. */
  | { readonly type: "key.leased" }
  | { readonly type: "key.deleted" }
  /** That of whoever put it last. */
  | { readonly type: "lease.ended" }
  /** Its last change has left the history, by its age or by later writes. */
  | { readonly type: "history.passed" };

const PUTS = { "key.put": "kept", "key.leased": "leased" } as const;

export const keyMachine = setup({ types: { events: {} as KeyEvent } }).createMachine({
  id: "key",
  description: "One key of the store.",
  initial: "unknown",
  states: {
    unknown: { description: "The store has no record of the key.", on: PUTS },
    kept: { description: "The key has a value until it is deleted.", on: { ...PUTS, "key.deleted": "deleted" } },
    leased: {
      description: "The key has a value for as long as the process that wrote it keeps its lease.",
      on: { ...PUTS, "key.deleted": "deleted", "lease.ended": "deleted" },
    },
    deleted: {
      description: "The key has no value, but the store keeps its history and its token.",
      on: { ...PUTS, "history.passed": "unknown" },
    },
  },
});
