/** Users keep crash reports as fixtures, so every later release must replay those of every version. */
import { readFileSync } from "node:fs";
import { expect, test, vi } from "vitest";
import { replayCrash } from "../../src/testing/index.js";
import { counter, newContext, order, till } from "./crash-machines.js";

const frozen = (name: string): string => readFileSync(new URL(`frozen-crashes/${name}.json`, import.meta.url), "utf8");

test.for([
  { name: "step", message: "no price for cake", value: { open: "scanning" }, fromOldest: false },
  { name: "step", message: "no price for cake", value: { open: "scanning" }, fromOldest: true },
  { name: "start", message: "no price for cake", value: { open: "idle" }, fromOldest: false },
  { name: "actor", message: "declined", value: { open: "idle" }, fromOldest: false },
])(
  "the frozen crash in the $name repeats, and passes after the fix (%#)",
  async ({ name, message, value, fromOldest }) => {
    await expect(replayCrash(till({ isFixed: false }), frozen(name), { fromOldest })).rejects.toMatchObject({
      message: expect.stringContaining(message),
      name: expect.not.stringContaining("WrongState"),
    });
    const after = await replayCrash(till({ isFixed: true }), frozen(name), { fromOldest });
    const { printer: _, total, ...context } = after.context;
    const { printer: __, ...expected } = newContext();
    expect([after.value, total, context]).toEqual([value, 1, expected]);
    expect(context.rates.get("tea")).toBe(context.shared);
  },
);

test("the frozen pause of a durable actor repeats at its timer's deadline, and passes after the fix", async () => {
  await expect(replayCrash(order({ isFixed: false }), frozen("durable"))).rejects.toThrow(/^no fee$/);
  const { atMs, eventMs } = JSON.parse(frozen("durable"));
  expect((await replayCrash(order({ isFixed: true }), frozen("durable"))).context.fee).toBe(atMs - eventMs);
});

test("the frozen report with a redacted event does not pass", async () => {
  await expect(replayCrash(order({ isFixed: true }), frozen("redacted"))).rejects.toThrow("lacks the whole of event");
});

test("the frozen crash of an inner machine repeats, and passes after the fix", async () => {
  vi.stubEnv("SCALE_UNIT", "lb");
  await expect(replayCrash(counter({ isFixed: false }), frozen("inner"))).rejects.toThrow(/^no weight$/);
  expect((await replayCrash(counter({ isFixed: true }), frozen("inner"))).status).toBe("active");
  vi.unstubAllEnvs();
});
