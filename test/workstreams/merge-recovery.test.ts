/** Merges that fail, trees that share a target, and what killed processes leave in it. */
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import fs from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { dirname, join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { hasExited, processIdentity } from "../../src/log/process-identity.js";
import { locks, type RunningWorkstream, workstreams } from "../../src/services.js";
import { failureOf, filesIn, folderWith, gate, hang, pair, rootInMemory, runInMemory as run } from "./kit.js";
import { IS_WINDOWS, withSlashes } from "../support/platform.js";

/** Calls `before` ahead of each rename. */
function onRename(before: (from: string, to: string) => unknown): void {
  const { rename } = fs;
  const replace = (by: typeof rename): void => {
    fs.rename = by;
    syncBuiltinESMExports();
  };
  replace(async (from, to) => {
    await before(withSlashes(String(from)), withSlashes(String(to)));
    return rename(from, to);
  });
  onTestFinished(() => replace(rename));
}

const writing = (path: string) => (stream: RunningWorkstream) => stream.writeFile(path, stream.id);

describe("a merge", () => {
  it.each(["/commit-", "/x"])("is retried after a temporary error at %s", async (place) => {
    const target = await folderWith();
    let failures = 0;
    onRename((from, to) => {
      if (/\/(?:draft|commit)-/.test(from) && to.includes(place) && failures < 2)
        throw Object.assign(new Error(`busy ${++failures}`), { code: "EBUSY" });
    });
    await (await run({ a: writing("x") }, { target })).converge();
    expect([await filesIn(target), failures]).toEqual([{ x: "a" }, 2]);
  });

  it("waits while the host has no room for its lock", async () => {
    const [target, node] = [await folderWith(), await rootInMemory({ locks: { locksMax: 1 } })];
    const a = async (stream: RunningWorkstream) => {
      await stream.writeFile("x", "a");
      const held = await locks(node).acquire("order");
      setTimeout(() => void held.release(), 500);
    };
    await workstreams(node).work({ a });
    await (await workstreams(node).open("g", { target, streams: [{ id: "a" }] })).converge();
    expect(await filesIn(target)).toEqual({ x: "a" });
  });

  it("can be retried once the cause is gone", async () => {
    const target = await folderWith({ x: "old" });
    const { a, group, finishA, finishB } = await pair(run, { target });
    await Promise.all([a.writeFile("x", "a"), fs.writeFile(join(target, "x"), "edited")]);
    [finishA, finishB].forEach((finish) => finish(1));
    await failureOf(group);
    await group.retryMerge();
    expect((await failureOf(group)).status.conflicts).toHaveLength(1);
    await fs.writeFile(join(target, "x"), "old");
    await group.retryMerge();
    expect([await group.converge(), await filesIn(target)]).toEqual([{ a: 1, b: 1 }, { x: "a" }]);
  });

  it("can be retried with lastWins, and restarts the streams that its failure cancelled", async () => {
    const [target, listening] = [await folderWith(), gate()];
    let runs = 0;
    const a = async (stream: RunningWorkstream) => {
      await listening.opened;
      await stream.send("b", "kept", { isDurable: true });
      await Promise.all([stream.writeFile("x", "a"), fs.writeFile(join(target, "x"), "edited")]);
    };
    const b = async (stream: RunningWorkstream) => {
      listening.open();
      return ++runs === 1 ? hang(stream) : (await stream.receive()).body;
    };
    const group = await run({ a, b }, { target, convergence: "progressive" });
    await failureOf(group);
    await group.retryMerge({ lastWins: true });
    expect([(await group.converge())["b"], await filesIn(target)]).toEqual(["kept", { x: "a" }]);
  });

  it("cannot be retried when a stream has failed", async () => {
    const group = await run({ a: () => Promise.reject(new Error("no")) });
    await failureOf(group);
    await expect(group.retryMerge()).rejects.toMatchObject({ reason: "MERGE_NOT_FAILED" });
  });
});

describe("two trees with one target", () => {
  it("have folders of their own, and leave the other's alone", async () => {
    const target = await folderWith();
    const [one, other] = [await pair(run, { target }), await pair(run, { target })];
    await Promise.all([one.a.writeFile("x", "1"), other.a.writeFile("y", "2")]);
    for (const { group, finishA, finishB } of [one, other]) {
      [finishA, finishB].forEach((finish) => finish(null));
      await group.converge();
    }
    expect(await filesIn(target)).toEqual({ x: "1", y: "2" });
  });

  it("merge in turn, so that exactly one change of a file gets in", async () => {
    const target = await folderWith();
    const trees = await Promise.all([1, 2, 3].map(() => pair(run, { target })));
    for (const [place, { a }] of trees.entries()) await a.writeFile("x", String(place));
    for (const { finishA, finishB } of trees) [finishA, finishB].forEach((finish) => finish(null));
    const ends = await Promise.all(trees.map(({ group }) => group.converge().then(() => "merged", String)));
    expect(ends.filter((end) => end.includes("x was changed by"))).toHaveLength(2);
    expect(await filesIn(target)).toEqual({ x: String(ends.indexOf("merged")) });
  });
});

describe("leftovers", () => {
  /** Runs a script that kills itself in its stream, or half way through its merge. */
  function kill(target: string, { log, when }: { readonly log: string; readonly when: "stream" | "merge" }): void {
    const built = (name: string): string => JSON.stringify(new URL(`../../dist/src/${name}.js`, import.meta.url).href);
    const script = `
      import fs from "node:fs/promises";
      import { syncBuiltinESMExports } from "node:module";
      import { basename } from "node:path";
      import { createNode, memoryLog, memoryTransport } from ${built("index")};
      import { hosting, workstreams } from ${built("services")};
      const [{ rename }, die] = [fs, () => process.kill(process.pid, "SIGKILL")];
      fs.rename = (from, to) => (from.includes("commit-") && basename(to) === "y" ? die() : rename(from, to));
      syncBuiltinESMExports();
      const node = createNode({ path: "shop", transport: memoryTransport(), ...hosting(${log}) });
      await node.start();
      const write = ({ writeFile }) => Promise.all([writeFile("x", "killed"), writeFile("y", "killed")]).then(() => null);
      await workstreams(node).work({ a: ${when === "stream" ? "die" : "write"} });
      await (await workstreams(node).open("g", { target: process.argv[1], streams: [{ id: "a" }] })).converge();`;
    const ended = spawnSync(process.execPath, ["--input-type=module", "-e", script, target], { encoding: "utf8" });
    expect(ended).toMatchObject(IS_WINDOWS ? { status: 1, stderr: "" } : { signal: "SIGKILL" });
  }

  it("of a tree that died with its log are removed, after its merge is completed", async () => {
    const target = await folderWith();
    kill(target, { log: "memoryLog()", when: "stream" });
    kill(target, { log: "memoryLog()", when: "merge" });
    expect(await (await run({ a: ({ readFile }) => readFile("y") }, { target })).converge()).toEqual({ a: "killed" });
    expect(readdirSync(target).toSorted()).toEqual(["x", "y"]);
  });

  it("stay if their log may still exist, or if they have no mark", async () => {
    const target = await folderWith({ ".workstreams/4/a-7/x": "" });
    kill(target, { log: "{ ...memoryLog() }", when: "stream" });
    await (await run({ a: writing("x") }, { target })).converge();
    expect(readdirSync(join(target, ".workstreams"))).toHaveLength(2);
  });

  it("of a dead worker go when the group's next attempt begins", async () => {
    const { a, group } = await pair(run, { target: await folderWith() });
    const dead = join(dirname(a.workspace), "dead-1");
    await fs.mkdir(dead);
    await fs.writeFile(`${dead}.owner`, JSON.stringify({ process: identityWith({ pid: exitedPid() }) }));
    await group.register({ id: "c", type: "a" });
    await expect.poll(() => existsSync(dead)).toBe(false);
    expect(existsSync(a.workspace)).toBe(true);
  });

  it("need proof that their process has exited", () => {
    const pid = exitedPid();
    const others = [{}, { pid, host: "other" }, { pid, pidNamespace: "other" }].map(identityWith);
    expect([...others, "", identityWith({ pid })].map(hasExited)).toEqual([false, false, false, false, true]);
  });
});

describe("a group's folder", () => {
  it("is merged from format 1, which has no mark and no details", async () => {
    const target = await folderWith({ "old/x": "" });
    const { a, group, finishA, finishB } = await pair(run, { target });
    const home = dirname(a.workspace);
    await fs.rename(join(a.workspace, "old"), join(a.workspace, "new"));
    finishA(null);
    await expect.poll(async () => (await group.status()).streams[0]?.state).toBe("arrived");
    for (const file of [join(home, "format.json"), `${a.workspace}.1/details.json`]) await fs.rm(file);
    finishB(null);
    await group.converge();
    expect(readdirSync(target, { recursive: true })).toEqual(["new", join("new", "x")]);
  });

  it("is not merged from a later format", async () => {
    const { a, group, finishA, finishB } = await pair(run, { target: await folderWith() });
    await a.writeFile("x", "");
    await fs.writeFile(join(a.workspace, "../format.json"), '{"version":3}');
    [finishA, finishB].forEach((finish) => finish(null));
    expect((await failureOf(group)).message).toContain("has format 3");
  });
});

function exitedPid(): number {
  return spawnSync(process.execPath, ["-e", ""]).pid;
}

function identityWith(fields: object): string {
  return JSON.stringify({ ...(JSON.parse(processIdentity()) as object), ...fields });
}
