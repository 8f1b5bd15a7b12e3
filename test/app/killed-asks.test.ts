/** Durable actors ask each other in a process that is killed twice. A folder is a Raft log with one member. */
import { once } from "node:events";
import { expect, it } from "vitest";
import { runProgram } from "../processes/processes.js";
import { sample } from "../support/sample.js";
import { shopOn } from "./storages.js";

const BOOKS = Array.from({ length: 10 }, () => ({ got: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10], charges: 10 }));

/** A folder and JetStream store actors in the same way, in a log. */
const STORAGES = [...sample(["a folder", "JetStream"] as const, 1), "PostgreSQL"] as const;

it.each(STORAGES)("applies each question and each reply exactly once on %s", async (storage) => {
  const options = JSON.stringify(await shopOn(storage));
  for (const victim of ["account", "order"])
    expect(await once(runProgram("asking-shop.mjs", options, victim).child, "close")).toEqual([null, "SIGKILL"]);
  const { child, output } = runProgram("asking-shop.mjs", options);
  expect(await once(child, "close")).toEqual([0, null]);
  expect(JSON.parse(output())).toEqual(BOOKS);
});
