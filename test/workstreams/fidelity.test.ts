/** A workspace behaves like its target, and a merge loses nothing. */
import { execFileSync, spawnSync } from "node:child_process";
import fs from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { describe, expect, it } from "vitest";
import type { GroupOptions, RunningWorkstream } from "../../src/services.js";
import { failureOf, filesIn, folderWith, pair, runInMemory as run, untilCheckpoint, untilEvent } from "./kit.js";
import { needsPosix } from "../support/needs-posix.js";

/** Runs one stream to its merge, and returns its result. */
async function merged(
  target: string,
  a: (at: (path: string) => string, stream: RunningWorkstream) => unknown,
  options: GroupOptions = {},
) {
  const group = await run({ a: (stream) => a((path) => join(stream.workspace, path), stream) }, { target, ...options });
  return (await group.converge())["a"];
}

const modeOf = (path: string): string => (fs.statSync(path).mode & 0o7777).toString(8);
const secondsOf = (path: string): number => Math.round(fs.statSync(path).mtimeMs) / 1_000;
const namesIn = (folder: string): string[] => fs.readdirSync(folder, { recursive: true, encoding: "utf8" }).toSorted();

function link(destination: string, path: string): void {
  needsPosix("symbolic links");
  fs.mkdirSync(dirname(path), { recursive: true });
  fs.symlinkSync(destination, path);
}

describe("times", () => {
  it("are those of the target in a workspace, and those of the workspace after the merge", async () => {
    const target = await folderWith({ "out/a": "", touched: "", same: "" });
    for (const path of ["out/a", "out", "touched", "same"]) fs.utimesSync(join(target, path), 1_000.5, 1_000.5);
    const seen = await merged(target, (at) => {
      fs.writeFileSync(at("new"), "");
      for (const path of ["new", "touched"]) fs.utimesSync(at(path), 2_000, 2_000);
      return [secondsOf(at("out/a")), secondsOf(at("out"))];
    });
    expect(seen).toEqual([1_000.5, 1_000.5]);
    expect(["new", "touched", "same"].map((path) => secondsOf(join(target, path)))).toEqual([2_000, 2_000, 1_000.5]);
  });

  it("cause no conflict when only they change", async () => {
    const target = await folderWith({ x: "old" });
    const { a, b, group, finishA, finishB } = await pair(run, { target });
    fs.utimesSync(join(a.workspace, "x"), 5, 5);
    await b.writeFile("x", "new");
    [finishA, finishB].forEach((finish) => finish(null));
    await group.converge();
    expect([await filesIn(target), secondsOf(join(target, "x")) > 5]).toEqual([{ x: "new" }, true]);
  });
});

describe("folders", () => {
  it("keep their modes, and may be empty", async () => {
    needsPosix("file modes");
    const target = await folderWith({
      "keys/old": "",
      "logs/last": "",
      "gone/deep/x": "",
      "open/x": "",
      "fixed/x": "",
    });
    fs.mkdirSync(join(target, "empty"));
    fs.chmodSync(join(target, "keys"), 0o700);
    fs.chmodSync(join(target, "fixed"), 0o555);
    const seen = await merged(target, (at) => {
      const before = [modeOf(at("keys")), modeOf(at("fixed")), fs.existsSync(at("empty"))];
      fs.renameSync(at("keys/old"), at("keys/new"));
      for (const path of ["logs/last", "gone"]) fs.rmSync(at(path), { recursive: true });
      fs.mkdirSync(at("made/inner"), { recursive: true, mode: 0o750 });
      fs.chmodSync(at("open"), 0o711);
      fs.chmodSync(at("fixed"), 0o755);
      fs.rmSync(at("fixed/x"));
      return before;
    });
    expect(seen).toEqual(["700", "555", true]);
    expect(namesIn(target).join(" ")).toBe("empty fixed keys keys/new logs made made/inner open open/x");
    expect(["keys", "made/inner", "open", "fixed"].map((path) => modeOf(join(target, path)))).toEqual([
      "700",
      "750",
      "711",
      "755",
    ]);
  });

  it.each(["barrier", "progressive"] as const)(
    "%s: a deleted one stays private for another stream's file",
    async (convergence) => {
      needsPosix("file modes");
      const target = await folderWith({ "keys/old": "" });
      fs.chmodSync(join(target, "keys"), 0o700);
      const { a, b, group, finishA, finishB } = await pair(run, { target, convergence });
      fs.rmSync(join(a.workspace, "keys"), { recursive: true });
      await b.writeFile("keys/new", "");
      finishA(null);
      await untilEvent(group, convergence === "barrier" ? "stream.arrived" : "stream.converged", "a");
      finishB(null);
      await group.converge();
      expect([namesIn(target), modeOf(join(target, "keys"))]).toEqual([["keys", "keys/new"], "700"]);
    },
  );

  it("conflict with a file of the same name, and with another mode", async () => {
    needsPosix("file modes");
    const { a, b, group, finishA, finishB } = await pair(run, { target: await folderWith({ "both/x": "" }) });
    fs.mkdirSync(join(a.workspace, "kind"));
    await b.writeFile("kind", "");
    fs.chmodSync(join(a.workspace, "both"), 0o700);
    fs.chmodSync(join(b.workspace, "both"), 0o750);
    [finishA, finishB].forEach((finish) => finish(null));
    expect((await failureOf(group)).status.conflicts.map(({ path }) => path).toSorted()).toEqual(["both", "kind"]);
  });

  it("pass through a save and to a dependent stream", async () => {
    needsPosix("file modes");
    const target = await folderWith();
    const a = async ({ workspace, attempt, save }: RunningWorkstream) => {
      if (attempt > 1) return;
      fs.mkdirSync(join(workspace, "spool"), { mode: 0o700 });
      await save(null);
      throw new Error("again");
    };
    const b = ({ workspace }: RunningWorkstream) => modeOf(join(workspace, "spool"));
    const streams = [{ id: "a" }, { id: "b", dependencies: ["a"] }];
    const group = await run({ a, b }, { target, streams, retriesMax: 1, retryDelayMs: 0 });
    expect([(await group.converge())["b"], modeOf(join(target, "spool"))]).toEqual(["700", "700"]);
  });

  it("reach the other streams at a checkpoint, as links do", async () => {
    const target = await folderWith({ "old/x": "" });
    const { a, b } = await pair(run, { target, convergence: "checkpoint", checkpointIntervalMs: 20 });
    fs.renameSync(join(a.workspace, "old"), join(a.workspace, "new"));
    link(join(a.workspace, "new/x"), join(a.workspace, "latest"));
    await Promise.all([untilCheckpoint(a, 1), untilCheckpoint(b, 1)]);
    expect(namesIn(b.workspace)).toEqual(["latest", "new", "new/x"]);
    expect(fs.readlinkSync(join(b.workspace, "latest"))).toBe(join(b.workspace, "new/x"));
  });
});

describe("links", () => {
  it("of the target lead to the corresponding place, and are no change", async () => {
    const [target, outside] = [await folderWith({ data: "old" }), await folderWith({ x: "outside" })];
    const links = {
      absolute: join(target, "data"),
      out: relative(target, outside),
      back: `../${basename(target)}/data`,
    };
    for (const [path, destination] of Object.entries(links)) link(destination, join(target, path));
    const seen = await merged(target, (at) => {
      fs.writeFileSync(at("absolute"), "new");
      return [at("back"), at("out/x"), join(target, "data")].map((path) => fs.readFileSync(path, "utf8"));
    });
    expect(seen).toEqual(["new", "outside", "old"]);
    for (const [path, destination] of Object.entries(links))
      expect(fs.readlinkSync(join(target, path))).toBe(destination);
  });

  it("of a stream lead to the corresponding place after the merge", async () => {
    needsPosix("symbolic links");
    const [target, outside] = [await folderWith({ data: "inside" }), await folderWith({ x: "outside" })];
    await merged(target, (at) => {
      link(at("data"), at("absolute"));
      link(relative(at("."), join(outside, "x")), at("computed"));
      link(`../${basename(outside)}/x`, at("typed"));
    });
    const texts = ["absolute", "computed", "typed"].map((path) => fs.readFileSync(join(target, path), "utf8"));
    expect(texts).toEqual(["inside", "outside", "outside"]);
  });

  it("may replace a folder without changing what they lead to", async () => {
    needsPosix("symbolic links");
    const target = await folderWith({ "lib/sub/x": "", "other/y": "" });
    fs.mkdirSync(join(target, "other/sub"));
    await merged(target, (at) => {
      fs.rmSync(at("lib"), { recursive: true });
      link("other", at("lib"));
    });
    expect(namesIn(join(target, "lib"))).toEqual(["sub", "y"]);
  });
});

it.each<[string, (path: string) => unknown]>([
  ["a pipe", (path) => execFileSync("mkfifo", [path])],
  ["a link into another workspace", (path) => link(join(path, "../../b-1/x"), path)],
])("%s fails the group by name", async (_, make) => {
  needsPosix("FIFOs and symbolic links");
  const group = await run(
    { a: ({ workspace }) => void make(join(workspace, "odd-one")) },
    { target: await folderWith() },
  );
  expect((await failureOf(group)).message).toMatch(/odd-one .*cannot be merged/);
});

describe("names", () => {
  // macOS rejects such names.
  it.skipIf(process.platform !== "linux")(
    "that are not UTF-8 are copied, merged, deleted and named in conflicts",
    async () => {
      const target = await folderWith();
      const latin1 = (path: string): Buffer => Buffer.from(path, "latin1");
      fs.mkdirSync(latin1(`${target}/ä`));
      fs.writeFileSync(latin1(`${target}/ä/ö`), "text");
      await merged(target, (at) => fs.renameSync(latin1(at("ä/ö")), latin1(at("ä/ü"))));
      expect(fs.readdirSync(latin1(`${target}/ä`), "latin1")).toEqual(["ü"]);
      const write = ({ workspace }: RunningWorkstream) => fs.writeFileSync(latin1(`${workspace}/ä/ü`), "");
      expect((await failureOf(await run({ a: write, b: write }, { target }))).message).toContain(
        String.raw`\xe4/\xfc was changed`,
      );
    },
  );

  it.each(["isolated", "shared"] as const)(
    "of 255 bytes can be written in a workspace that is %s",
    async (workspace) => {
      needsPosix("file modes");
      const path = `${"d".repeat(255)}/${"報".repeat(85)}`;
      const target = await folderWith({ [path]: "old" });
      fs.chmodSync(join(target, path), 0o600);
      await merged(
        target,
        async (_, { writeFile }) => void (await Promise.all(["first", "last"].map((text) => writeFile(path, text)))),
        { workspace },
      );
      expect([await filesIn(target), modeOf(join(target, path))]).toEqual([{ [path]: "last" }, "600"]);
    },
  );
});

describe("packages", () => {
  const exporting = (value: string): string => `module.exports = "${value}";`;
  const node = (cwd: string, ...args: string[]): string =>
    spawnSync(process.execPath, args, { cwd, encoding: "utf8" }).stdout.trim();

  async function repository(): Promise<string> {
    const target = await folderWith({
      "node_modules/dep/index.js": exporting("top"),
      "packages/app/node_modules/dep/index.js": exporting("nested"),
      "packages/prices/index.js": exporting("old"),
    });
    link("../../packages/prices", join(target, "node_modules/@shop/prices"));
    link("../@shop/prices/index.js", join(target, "node_modules/.bin/prices"));
    link("../../prices", join(target, "packages/app/node_modules/prices"));
    return target;
  }

  it("of third parties resolve, and the repository's own resolve to the workspace", async () => {
    const seen = await merged(await repository(), (at) => {
      fs.writeFileSync(at("packages/prices/index.js"), exporting("new"));
      return [
        node(at("."), "-p", "['dep', '@shop/prices', './node_modules/.bin/prices'].map(require).join()"),
        node(at("packages/app"), "-p", "['dep', 'prices'].map(require).join()"),
      ];
    });
    expect(seen).toEqual(["top,new,new", "nested,new"]);
  });

  it("that a stream deletes do not resolve to the target", async () => {
    const seen = await merged(await repository(), (at) => {
      fs.rmSync(at("packages/prices"), { recursive: true });
      return node(at("."), "-p", "try { require('@shop/prices') } catch { 'missing' }");
    });
    expect(seen).toBe("missing");
  });

  it("resolve to the workspace when the target is a part of the repository", async () => {
    const seen = await merged(join(await repository(), "packages"), (at) => {
      fs.writeFileSync(at("prices/index.js"), exporting("new"));
      return node(at("app"), "-p", "require('@shop/prices')");
    });
    expect(seen).toBe("new");
  });
});

describe("ignore", () => {
  const empty = (...paths: string[]) => Object.fromEntries(paths.map((path) => [path, ""]));
  const listed = async (at: (path: string) => string): Promise<string> =>
    Object.keys(await filesIn(at(".")))
      .toSorted()
      .join(" ");

  it("takes patterns, and other entries as literal names", async () => {
    const target = await folderWith(
      empty("a.log", "C.LOG", "keep.log", "out/x", "src/out/x", "[id]", "i", "!a", "cache"),
    );
    const ignore = ["*.log", "!**/keep.log", "/out", "[id]", "!a", "cache/"];
    const seen = await merged(
      target,
      async (at, { writeFile }) => {
        await expect(writeFile("out/y", "")).rejects.toThrow("does not ignore");
        fs.writeFileSync(at("b.log"), "");
        return listed(at);
      },
      { ignore },
    );
    expect(seen).toBe("C.LOG b.log cache i keep.log src/out/x");
    expect(["a.log", "b.log"].map((path) => fs.existsSync(join(target, path)))).toEqual([true, false]);
  });

  it("follows the target's .gitignore files, whatever the stream does to them", async () => {
    const target = await folderWith({
      ...empty("dist/x", "a.tmp", "lib/a.tmp", "lib/deep/gen", "gen", "lib/only", "lib/deep/only"),
      ".gitignore": "\uFEFFdist/\r\n# note\r\n*.tmp\r\n",
      "lib/.gitignore": "!a.tmp\ngen\n/only\n",
    });
    const seen = await merged(
      target,
      (at) => {
        fs.writeFileSync(at(".gitignore"), "gen");
        return listed(at);
      },
      { gitignore: true },
    );
    expect(seen).toBe(".gitignore gen lib/.gitignore lib/a.tmp lib/deep/only");
    expect(Object.keys(await filesIn(target))).toHaveLength(9);
  });
});
