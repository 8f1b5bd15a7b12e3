// When an undo in a child workflow has failed, the parent does not undo its earlier steps out of order, and does not report that the undoing is complete.
import { createNode, HandlerError, memoryLog, memoryTransport } from "fractal-tree";
import { hosting } from "fractal-tree/services";
import { sequential, workflows } from "fractal-tree/workflows";
import { verdict, within } from "./kit.js";

const shop = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
await shop.start();

const undone: string[] = [];
const flows = workflows(shop, {
  pollMs: 20,
  executors: {
    openAccount: () => "account-1",
    closeAccount: () => void undone.push("closeAccount"),
    charge: () => "payment-1",
    refund: () => Promise.reject(new HandlerError("BANK_DOWN", { retryable: false })),
    ship: () => Promise.reject(new Error("the carrier refused")),
  },
});

const order = sequential({ id: "charge", undo: "refund" }, "ship");
const id = await flows.start(sequential({ id: "openAccount", undo: "closeAccount" }, { id: "order", workflow: order }));
await within(
  15_000,
  flows.result(id).catch(() => {}),
);

// With the same steps in one workflow, the account stays open and the run says `undo: "failed"`.
const { undo } = await flows.get(id);
verdict(undone.length === 0 && undo !== "completed", { refund: "failed", undoneAfterIt: undone, parentSaysUndo: undo });
