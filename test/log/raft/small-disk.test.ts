/** A disk has room for writes, but not for a second copy. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import type { Term } from "../../../src/index.js";
import { failures } from "../../../src/log/raft/failures.js";
import { Folder } from "../../../src/log/raft/storage/folder.js";
import { scratchFolder } from "./folders.js";
import { get, lead, put } from "./kit.js";
import { Cluster, type Started } from "./simulation/cluster.js";

async function alone(checkpointBytes: number): Promise<{ cluster: Cluster; member: Started; term: Term }> {
  const cluster = new Cluster();
  cluster.options = { members: ["a"], checkpointBytes };
  const member = cluster.start("a");
  return { cluster, member, term: await cluster.settle(lead(member)) };
}

function fileOf({ disk }: Started): Buffer {
  return Buffer.concat(disk.parts ?? []);
}

it("a member whose checkpoints fail keeps every write, and warns once", async () => {
  const { cluster, member, term } = await alone(500);
  member.disk.isCramped = true;
  for (let value = 1; value <= 100; value++) await cluster.settle(put(term, value));
  expect(cluster.warnings).toEqual([expect.stringMatching(/postponed.*no space left on device/)]);
  member.host.kill();
  expect(await cluster.settle(lead(cluster.start("a")).then(get))).toBe(100);
});

it.for([
  ["the snapshot", { freeBytes: 100 }],
  ["the rewrite", { isCramped: true }],
] as const)("an erasure without room for %s waits until there is room", async ([, shortage]) => {
  const { cluster, member, term } = await alone(1_000_000);
  await cluster.settle(put(term, "a secret"));
  Object.assign(member.disk, shortage);
  await cluster.settle(term.decide(() => ({ changes: [{ table: "t", key: "k", value: undefined }], result: null })));
  await cluster.clock.advance(30_000);
  await cluster.settle(put(term, "later"));
  expect(fileOf(member).includes("a secret")).toBe(true);
  expect(cluster.warnings).toEqual([expect.stringContaining("postponed")]);
  Object.assign(member.disk, { freeBytes: Infinity, isCramped: false });
  await cluster.clock.advance(120_000);
  expect(fileOf(member).includes("a secret")).toBe(false);
});

it("a snapshot that is due waits while it does not fit", async () => {
  const { cluster, member, term } = await alone(1_000_000);
  const fill = async (): Promise<void> => {
    for (let count = 0; count < 60; count++) await cluster.settle(put(term, "x".repeat(200)));
  };
  const copies = (): number => fileOf(member).toString("latin1").split("written once").length - 1;
  await cluster.settle(term.decide(() => ({ changes: [{ table: "t", key: "o", value: "written once" }], result: 0 })));
  await fill();
  member.disk.freeBytes = 100;
  const before = copies();
  await fill();
  expect(copies()).toBe(before);
  member.disk.freeBytes = Infinity;
  await fill();
  expect(copies()).toBeGreaterThan(before);
});

it("a folder removes a copy that it could not finish, and goes on with its file", async () => {
  using scratch = scratchFolder();
  const whose = { dir: scratch.path, member: "main" };
  const folder = new Folder(whose);
  function* tooMuch(): Iterable<Uint8Array> {
    yield Buffer.from("half");
    throw Object.assign(new Error("no space left on device"), { code: "ENOSPC" });
  }
  await folder.open();
  await folder.replace([Buffer.from("one ")]);
  const error: unknown = await folder.replace(tooMuch()).catch((thrown: unknown) => thrown);
  await folder.append(Buffer.from("two"));
  await folder.close();
  expect(failures.disk(whose, error).reason).toBe("diskFull");
  expect(readdirSync(scratch.path)).toEqual(["wal"]);
  expect(readFileSync(join(scratch.path, "wal"), "latin1")).toMatch(/^one two/);
});
