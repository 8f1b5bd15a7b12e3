/** Release 0.7.0 beside a run that was re-run with `keepKeys`. It would not pass that option on to a child. */
import { afterAll, expect, it } from "vitest";
import type { Executors } from "../../src/workflows.js";
import { WAIT } from "./expectations.js";
import { emptyDatabase, stopPostgres } from "./postgres-dumps.js";
import { loadRelease } from "./releases.js";
import { startShop } from "./stored-app.js";
import { dataFolder } from "./stored-formats.js";

const [previous, current] = await Promise.all([loadRelease("e67a37e7"), loadRelease("current")]);
afterAll(stopPostgres);

it.for(["folder", "postgres"])(
  "in %s, 0.7.0 leaves such a run to this release, and finishes others",
  async (engine) => {
    await using data = await dataFolder();
    const storage = engine === "folder" ? `file:${data.path}` : await emptyDatabase();
    const voucherKeys = new Set<string>();
    let cardTries = 0;
    const executors: Executors = {
      echo: () => null,
      voucher: ({ idempotencyKey }) => void voucherKeys.add(idempotencyKey),
      card: () => ((cardTries += 1) === 1 ? Promise.reject(new Error("declined")) : null),
    };
    const payment = current.sequential("voucher", "card");
    const order = current.sequential({ id: "echo", undo: "echo" }, { id: "payment", workflow: payment });

    await using first = await startShop(previous, storage, { workflows: { executors } });
    await expect(first.workflows.run(order, { id: "order" })).rejects.toThrow("declined");
    await first.stop();

    await using operator = await startShop(current, storage, { workflows: { runsMax: 0 } });
    await operator.workflows.rerun("order", { keepKeys: true });
    await operator.workflows.start([{ id: "echo" }], { id: "plain" });
    await operator.stop();

    await using old = await startShop(previous, storage, { workflows: { executors, runsMax: 1 } });
    await old.workflows.result("plain", WAIT);
    await expect(old.workflows.get("order")).rejects.toThrow("format 6");
    await old.stop();

    await using next = await startShop(current, storage, { workflows: { executors } });
    await next.workflows.result("order", WAIT);
    expect(voucherKeys.size).toBe(1);
  },
);
