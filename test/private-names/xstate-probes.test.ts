/** Programs whose XState has renamed a private name, as a future release might. */
import { execFile } from "node:child_process";
import { cp, mkdir, readdir, readFile, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import lock from "../../package-lock.json" with { type: "json" };
import { ROOT, temporaryFolder } from "../package/user-shell.js";

const PROGRAM = `
import { createNode, memoryTransport } from "fractal-tree";
import { createMachine } from "xstate";
try {
  createNode({ path: "shop", transport: memoryTransport(), machine: createMachine({}) });
  console.log("accepted");
} catch (error) {
  console.log(error.code, error.message);
}`;

/** Runs the program in a project whose XState has `from` replaced everywhere. */
async function runWithRenamed(from: RegExp, to: string): Promise<string> {
  await using outer = await temporaryFolder();
  // The project finds every other package in the folder above it.
  await symlink(join(ROOT, "node_modules"), join(outer.folder, "node_modules"), "junction");
  const project = join(outer.folder, "project");
  const modules = join(project, "node_modules");
  await mkdir(join(modules, "fractal-tree"), { recursive: true });
  await cp(join(ROOT, "package.json"), join(modules, "fractal-tree/package.json"));
  await symlink(join(ROOT, "dist"), join(modules, "fractal-tree/dist"), "junction");
  const filter = (path: string): boolean => !/declarations|\.map$|\.esm\.js$|development|\.umd\./.test(path);
  await cp(join(ROOT, "node_modules/xstate"), join(modules, "xstate"), { recursive: true, filter });
  for (const name of await readdir(join(modules, "xstate/dist"))) {
    const file = join(modules, "xstate/dist", name);
    await writeFile(file, (await readFile(file, "utf8")).replaceAll(from, to));
  }
  await writeFile(join(project, "main.mjs"), PROGRAM);
  const args = ["--preserve-symlinks", "main.mjs"];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: project });
  return stdout;
}

it("accepts an XState that has renamed only what the library does not use", async () => {
  expect(await runWithRenamed(/\b_processingStatus\b/g, "_phase")).toBe("accepted\n");
});

it.for<[RegExp, string, string]>([
  [/\b_relay\b/g, "_pass", "_relay or _parent"],
  [/\b_parent\b/g, "_owner", "_relay or _parent"],
  [/\b_send\b/g, "_take", "_send"],
  [/\b_transitions\b/g, "_taken", "_transitions"],
  [/\b_subscription\b/g, "_source", "_subscription"],
  [/\bscheduler\b/g, "timers", "system.scheduler"],
  [/\b_sendInspectionEvent\b/g, "_inspect", "_sendInspectionEvent"],
  [/xstate\.stopChild/g, "xstate.endChild", "actionExecutor"],
  [/xstate\.enqueueActions/g, "xstate.enqueue", "the resolve of sendParent"],
  [/xstate\.done\.actor/g, "xstate.finished", "the event types xstate.*"],
])("rejects an XState without %s, and names the versions that work", async ([from, to, name]) => {
  const newest = lock.packages["node_modules/xstate"].version;
  const output = await runWithRenamed(from, to);
  expect(output).toMatch(/^INVALID_OPTION /);
  expect(output).toContain(`lacks ${name}; install a version from 5.19.0 to ${newest}`);
});
