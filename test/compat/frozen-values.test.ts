/** The stored forms of values, as frozen bytes. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { summaryOf } from "../../machines/schedules/summaries.js";
import { ScheduleTables } from "../../machines/schedules/tables.js";
import { Run } from "../../machines/workflows/run.js";
import { decodeRecord } from "../../machines/workflows/typed-values.js";
import { uncertainUndosOf } from "../../machines/workflows/uncertain-undos.js";
import { keptMsOf } from "../../src/actors/shard/steps/generated-key.js";
import { AS_PLAIN_DATA, decodeSnapshot, toLiveError, unmark } from "../../src/actors/statechart/snapshot-codec.js";
import { decodeCheckpoint } from "../../src/tasks/checkpoints/checkpoint-values.js";
import { decodePayload } from "../../src/tree/protocol/payloads/payload.js";

const frozen = JSON.parse(readFileSync(new URL("frozen-values/values.json", import.meta.url), "utf8"));
const bytesOf = (hex: string): Uint8Array => new Uint8Array(Buffer.from(hex, "hex"));
const FILES = { file: Buffer.from("hi"), plain: Uint8Array.of(1) };

it("reads a Buffer beside plain bytes in a payload and in a run", () => {
  expect(decodePayload(bytesOf(frozen.payload), "value")).toStrictEqual(FILES);
  expect(decodeRecord(frozen.run)).toStrictEqual({ variables: FILES });
});

it("reads a snapshot with a shared object and an error's fields", () => {
  const { root } = decodeSnapshot(bytesOf(frozen.snapshot));
  const context = unmark(root.context, { ...AS_PLAIN_DATA, error: toLiveError }) as Record<string, unknown[]>;
  expect(context).toMatchObject({ items: [FILES], error: { message: "too many", status: 429 } });
  expect(context["selected"]).toBe(context["items"]?.[0]);
});

it("reads a checkpoint with a Buffer and an error's fields", () => {
  const { value, marks } = frozen.checkpoint;
  const read = decodeCheckpoint({ value: bytesOf(value), marks: bytesOf(marks) });
  expect(read).toMatchObject({ ...FILES, error: { message: "too many", status: 429 } });
});

it("reads the spec of a schedule that no replica lists", () => {
  const tables = { get: (table: string) => (table === "specs" ? frozen.schedule : undefined) };
  const summary = summaryOf(new ScheduleTables(tables as never, { nowMs: 0 } as never), "nightly");
  expect(summary).toMatchObject({ nextMs: null, problem: expect.stringContaining("no running replica lists it") });
});

it("reads a run whose child has ended with an uncertain undo", () => {
  const run = new Run(frozen.uncertainRun.summary, frozen.uncertainRun);
  expect(uncertainUndosOf(run).map(({ id }) => id)).toEqual(["child"]);
});

it("reads the timeout of a generated key", () => {
  expect(keptMsOf(frozen.generatedKey, 86_400_000)).toBe(360_000);
});
