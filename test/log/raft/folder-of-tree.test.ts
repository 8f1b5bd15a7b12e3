/** A Raft folder belongs to one tree. */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { elect, memoryTransport, type Term } from "../../../src/index.js";
import { raftLog } from "../../../src/raft.js";
import { failures } from "../../../src/log/raft/failures.js";
import { scratchFolder } from "./folders.js";
import { get, put } from "./kit.js";

async function inTree(tree: string, dir: string, use: (term: Term) => Promise<unknown>): Promise<unknown> {
  await using log = raftLog({ dir, transport: memoryTransport({ tree }) });
  await using election = elect("x", { log });
  return await use((await election.next()).value as Term);
}

it("rejects the folder of another tree, naming both, until the operator renames it", async () => {
  using folder = scratchFolder();
  await inTree("shop", folder.path, (term) => put(term, "of shop"));
  await expect(inTree("blog", folder.path, get)).rejects.toMatchObject({
    reason: "wrongFolder",
    message: expect.stringContaining("the tree ft/shop, not of ft/blog"),
  });
  writeFileSync(join(folder.path, "tree"), "\uFEFFft/blog\r\n");
  expect(await inTree("blog", folder.path, get)).toBe("of shop");
});

it("opens a folder without the mark", async () => {
  using folder = scratchFolder();
  await inTree("shop", folder.path, (term) => put(term, "old"));
  rmSync(join(folder.path, "tree"));
  expect(await inTree("shop", folder.path, get)).toBe("old");
});

it("never advises deleting or emptying a folder", () => {
  const whose = { member: "a", dir: "data" };
  const errors = [failures.removed(whose), failures.lostDisk(whose), failures.damaged(whose, 1)];
  expect(errors.join("\n")).not.toMatch(/delete|empty /);
});
