/** A run in format 6: a re-run with `keepKeys` has reset its half-paid child, and no replica has continued it yet. */
import assert from "node:assert/strict";
import type { Release } from "../entry-points.js";
import { WAIT } from "../expectations.js";
import { onAppStorages, startShop } from "./stored-app.js";

async function failHalfPaid(api: Release, storage: string): Promise<void> {
  const voucherKeys: string[] = [];
  await using app = await startShop(api, storage, {
    workflows: {
      executors: {
        echo: () => null,
        voucher: ({ idempotencyKey }) => void voucherKeys.push(idempotencyKey),
        card: () => Promise.reject(new Error("declined")),
      },
    },
  });
  // The undone step makes the child run the voucher again.
  const payment = api.sequential({ id: "echo", undo: "echo" }, "voucher", "card");
  const order = api.sequential({ id: "echo", undo: "echo" }, { id: "payment", workflow: payment });
  await assert.rejects(app.workflows.run(order, { id: "order" }), /declined/);
  assert.equal(voucherKeys.length, 1);
  await app.store.put("voucherKeys", voucherKeys);
}

async function write(api: Release, storage: string): Promise<void> {
  await failHalfPaid(api, storage);
  await using operator = await startShop(api, storage, { workflows: { runsMax: 0 } });
  await operator.workflows.rerun("order", { keepKeys: true });
}

async function check(api: Release, storage: string): Promise<void> {
  const voucherKeys: string[] = [];
  await using app = await startShop(api, storage, {
    workflows: {
      executors: {
        echo: () => null,
        voucher: ({ idempotencyKey }) => void voucherKeys.push(idempotencyKey),
        card: () => null,
      },
    },
  });
  await app.workflows.result("order", WAIT);
  assert.deepEqual(voucherKeys, (await app.store.get("voucherKeys"))?.value);
}

/** The keys name the archives in frozen-kept-keys. */
export const KEPT_KEY_FORMATS = onAppStorages({ write, check });
