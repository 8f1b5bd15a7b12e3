/** A folder of format 1 becomes one of format 2, and never has blocks of both. */
import { expect, it } from "vitest";
import { get, lead, put } from "./kit.js";
import { Cluster, type Started } from "./simulation/cluster.js";

const FORMAT_AT = 3;
const HEADER_BYTES = 12;

function blocksOf({ disk }: Started): Buffer[] {
  const blocks = [];
  for (let rest = Buffer.concat(disk.parts ?? []); rest.length > 0;) {
    blocks.push(rest.subarray(0, HEADER_BYTES + rest.readUInt32BE(4)));
    rest = rest.subarray(HEADER_BYTES + rest.readUInt32BE(4));
  }
  return blocks;
}

const formatsOf = (member: Started) => [...new Set(blocksOf(member).map((block) => block[FORMAT_AT]))];

/** The formats differ only in that byte, which no checksum covers. */
async function olderFolder() {
  const cluster = new Cluster();
  cluster.options = { members: ["a"], checkpointBytes: 1_000 };
  const member = cluster.start("a");
  await cluster.settle(lead(member).then((term) => put(term, "old")));
  member.host.kill();
  member.disk.parts = blocksOf(member).map((block) => block.fill(1, FORMAT_AT, FORMAT_AT + 1));
  return { cluster, member };
}

it("the first write replaces the file", async () => {
  const { cluster, member } = await olderFolder();
  expect(await cluster.settle(lead(cluster.start("a")).then(get))).toBe("old");
  expect(formatsOf(member)).toEqual([2]);
});

it("without room for a second file, writes keep the old format until there is room", async () => {
  const { cluster, member } = await olderFolder();
  member.disk.isCramped = true;
  const cramped = cluster.start("a");
  await cluster.settle(lead(cramped).then((term) => put(term, "new")));
  expect(formatsOf(member)).toEqual([1]);
  cramped.host.kill();

  member.disk.isCramped = false;
  expect(await cluster.settle(lead(cluster.start("a")).then(get))).toBe("new");
  expect(formatsOf(member)).toEqual([2]);
});
