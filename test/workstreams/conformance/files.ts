/** Workspaces and their merges, on any log and a real file system. */
import { chmod, mkdir, readdir, readlink, rm, stat, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { parseTemplate, type RunningWorkstream } from "../../../src/services.js";
import { failureOf, filesIn, folderWith, pair, type Run, untilCheckpoint, untilEvent } from "../kit.js";
import { needsPosix } from "../../support/needs-posix.js";

const isolation = (fields: string) => parseTemplate(`coordination: { isolation: { ${fields} } }`);

export function filesConformance(run: Run): void {
  it("isolates each stream, and moves all changes in at the barrier", async () => {
    needsPosix("file modes and symbolic links");
    const before = { "a/old": "1", "dir/x": "2", file: "3", "run.sh": "4", ".git/HEAD": "5" };
    const target = await folderWith(before);
    const { a, b, group, finishA, finishB } = await pair(run, { target, ...(await isolation("workspace: isolated")) });
    for (const path of ["a", "dir", "file"]) await rm(join(a.workspace, path), { recursive: true });
    await a.writeFile("dir", "now a file");
    await a.writeFile("file/y", new TextEncoder().encode("now a folder"));
    await chmod(join(b.workspace, "run.sh"), 0o755);
    await symlink("run.sh", join(b.workspace, "link"));
    finishA(null);
    await untilEvent(group, "stream.arrived", "a");
    expect(await filesIn(target)).toEqual(before);
    expect(await filesIn(b.workspace)).toEqual({ ...before, ".git/HEAD": undefined });
    finishB(null);
    await group.converge();
    expect(await filesIn(target)).toEqual({
      dir: "now a file",
      "file/y": "now a folder",
      "run.sh": "4",
      ".git/HEAD": "5",
    });
    expect((await readdir(target)).toSorted()).toEqual([".git", "dir", "file", "link", "run.sh"]);
    expect([(await stat(join(target, "run.sh"))).mode & 0o777, await readlink(join(target, "link"))]).toEqual([
      0o755,
      "run.sh",
    ]);
  });

  it.each(["barrier", "progressive"] as const)(
    "%s: a conflict names both streams, and its merge moves nothing",
    async (convergence) => {
      const target = await folderWith({ same: "0", theirs: "0" });
      const { a, b, group, finishA, finishB } = await pair(run, {
        target,
        convergence,
        ...(await isolation("file_access: exclusive_write")),
      });
      for (const path of ["same", "kind"]) await a.writeFile(path, "a");
      for (const path of ["same", "kind/x", "theirs", "fine"]) await b.writeFile(path, "b");
      await writeFile(join(target, "theirs"), "edited");
      finishA(null);
      await untilEvent(group, "stream.arrived", "a");
      finishB(null);
      const { status, message } = await failureOf(group);
      expect(message).toContain("same was changed by a and by b");
      expect(Object.fromEntries(status.conflicts.map(({ path, streams }) => [path, streams]))).toEqual({
        same: ["a", "b"],
        theirs: [null, "b"],
        kind: ["a", "b"],
      });
      expect(await filesIn(target)).toEqual({
        theirs: "edited",
        ...(convergence === "barrier" ? { same: "0" } : { same: "a", kind: "a" }),
      });
      await group.remove();
      await expect.poll(() => readdir(target)).not.toContain(".workstreams");
    },
  );

  it.each(["barrier", "progressive", "checkpoint"] as const)(
    "%s: a stream builds on the files of its dependencies",
    async (convergence) => {
      const target = await folderWith({ log: "" });
      const streams = ["a", "b", "c"].map((id, place, ids) => ({
        id,
        type: "add",
        dependencies: ids.slice(0, place).slice(-1),
      }));
      const group = await run(
        { add: async (stream) => stream.writeFile("log", (await stream.readFile("log")) + stream.id) },
        { target, streams, convergence },
      );
      await group.converge();
      expect(await filesIn(target)).toEqual({ log: "abc" });
    },
  );

  it("a retry finds the files as they were saved", async () => {
    const target = await folderWith({ log: "" });
    const a = async (stream: RunningWorkstream) => {
      await stream.writeFile("log", `${await stream.readFile("log")}${stream.attempt}`);
      if (stream.attempt === 3) return stream.partial;
      await stream.save(stream.attempt);
      await stream.writeFile("log", "spoilt");
      throw new Error("again");
    };
    expect(await (await run({ a }, { target })).converge()).toEqual({ a: 2 });
    expect(await filesIn(target)).toEqual({ log: "123" });
  });

  it("checkpoint: streams meet, see each other's files and state, and go on", async () => {
    const target = await folderWith();
    const { a, b, group, finishA, finishB } = await pair(run, {
      target,
      convergence: "checkpoint",
      checkpointIntervalMs: 20,
    });
    await Promise.all([a.writeFile("x", "a"), b.writeFile("y", "b"), b.state.set("seen", true)]);
    const paused = untilCheckpoint(a, 1);
    await untilEvent(group, "stream.paused", "a");
    expect((await group.status()).explanation).toBe("its checkpoint waits for b");
    await Promise.all([paused, untilCheckpoint(b, 2)]);
    expect((await group[Symbol.asyncIterator]().next()).value).toMatchObject({ number: 1, partials: { a: 1, b: 2 } });
    expect([await filesIn(target), a.state.snapshot]).toEqual([{ x: "a", y: "b" }, { seen: true }]);
    await a.writeFile("y", `${await a.readFile("y")}a`);
    finishA(null);
    finishB(null);
    await group.converge();
    expect(await filesIn(target)).toEqual({ x: "a", y: "ba" });
  });

  it("shared workspace: writes go to the target at once, under the file's lock", async () => {
    const target = await folderWith({ x: "" });
    const { a, b, group } = await pair(run, { target, ...(await isolation("workspace: shared")) });
    const lock = await a.lockFile("x");
    const writing = b.writeFile("x", "b");
    await untilEvent(group, "resource.queued", "b");
    await a.writeFile("x", "a");
    expect(await a.readFile("x")).toBe("a");
    await Promise.all([lock.release(), writing]);
    expect(await filesIn(target)).toEqual({ x: "b" });
  });

  it("shared_write: the last to arrive wins", async () => {
    const target = await folderWith();
    const { a, b, group, finishA, finishB } = await pair(run, {
      target,
      ...(await isolation("file_access: shared_write")),
    });
    await Promise.all([a.writeFile("x", "a"), b.writeFile("x", "b")]);
    finishB(null);
    await untilEvent(group, "stream.arrived", "b");
    finishA(null);
    await group.converge();
    expect(await filesIn(target)).toEqual({ x: "a" });
  });

  it("read_only: refuses writes, also those of other tools", async () => {
    const target = await folderWith();
    const { a, group, finishA, finishB } = await pair(run, { target, ...(await isolation("file_access: read_only")) });
    await expect(a.writeFile("x", "a")).rejects.toThrow("read_only");
    await expect(a.lockFile("x")).rejects.toThrow("read_only");
    await writeFile(join(a.workspace, "y"), "a");
    finishA(null);
    finishB(null);
    expect((await failureOf(group)).message).toContain("a failed: y may not be changed");
  });

  it("writes nothing that would leave the workspace or be lost", async () => {
    needsPosix("symbolic links");
    const target = await folderWith();
    await symlink(await folderWith(), join(target, "out"));
    const { a } = await pair(run, { target });
    for (const path of ["../x", join(target, "x"), "out/x", ".", "lib/node_modules/x"]) {
      await expect(a.writeFile(path, ""), path).rejects.toMatchObject({ code: "INVALID_OPTION", option: "path" });
    }
  });

  // It replaced them: Git's own files were copied, and merged back.
  it("ignore adds to .git and node_modules", async () => {
    const ignored = { ".git/HEAD": "1", "node_modules/x": "2", "lib/dist/x": "3" };
    const target = await folderWith({ ...ignored, kept: "4" });
    const a = async ({ workspace }: RunningWorkstream) => {
      const found = await filesIn(workspace);
      for (const name of [".git", "dist", "new"]) await mkdir(join(workspace, name), { recursive: true });
      for (const path of [".git/HEAD", "dist/x", "new/x"]) await writeFile(join(workspace, path), "a");
      return found;
    };
    expect(await (await run({ a }, { target, ignore: ["dist"] })).converge()).toEqual({ a: { kept: "4" } });
    expect(await filesIn(target)).toEqual({ ...ignored, kept: "4", "new/x": "a" });
  });

  it("fails with the path of a target that is not there", async () => {
    const target = join(await folderWith(), "missing");
    expect((await failureOf(await run({ a: () => 1 }, { target }))).message).toContain(target);
  });
}
