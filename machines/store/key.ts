/** The life of one key of the store. */
import { setup } from "xstate";

export type KeyEvent =
  | { readonly type: "key.put" }
  /** Put for as long as the writer's lease lasts. */
  | { readonly type: "key.leased" }
  | { readonly type: "key.deleted" }
  /** That of whoever put it last. */
  | { readonly type: "lease.ended" }
  /** So much was written since that its last change has left the history. */
  | { readonly type: "history.passed" };

const PUTS = { "key.put": "kept", "key.leased": "leased" } as const;

export const keyMachine = setup({ types: { events: {} as KeyEvent } }).createMachine({
  id: "key",
  description: "One key of the store.",
  initial: "unknown",
  states: {
    unknown: { description: "The store knows nothing of it.", on: PUTS },
    kept: { description: "Has a value until somebody deletes it.", on: { ...PUTS, "key.deleted": "deleted" } },
    leased: {
      description: "Has a value as long as the process that put it is heard.",
      on: { ...PUTS, "key.deleted": "deleted", "lease.ended": "deleted" },
    },
    deleted: {
      description: "Has no value; its history and its token are remembered.",
      on: { ...PUTS, "history.passed": "unknown" },
    },
  },
});
