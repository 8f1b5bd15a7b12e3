import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, createReadStream, openSync } from "node:fs";
import { createInterface } from "node:readline";
import { Writable } from "node:stream";
import { expect, onTestFinished, test } from "vitest";
import { EnvironmentSecrets } from "../../src/processes/environment-secrets.js";
import { ProgramOutput } from "../../src/processes/program-output.js";
import { contentOf, type ProgramSpec, runSupervisor, scratchFolder } from "./program-supervisor.js";

const sh = (script: string): ProgramSpec => ({ command: "sh", args: ["-ec", script] });

function openFifo(): { readonly path: string; readonly fd: number } {
  const path = `${scratchFolder()}/fifo`;
  execFileSync("mkfifo", [path]);
  const fd = openSync(path, "r+");
  onTestFinished(() => closeSync(fd));
  return { path, fd };
}

test("a program can open /dev/stdout and /dev/stderr", async () => {
  const { output } = await runSupervisor([sh("echo a > /dev/stdout; echo a >> /dev/stderr; sleep 100")]);
  await expect.poll(output).toBe("a\na\n");
});

test("a line without an end is copied, and another program does not continue it", async () => {
  const { output } = await runSupervisor([sh("printf a; sleep 100"), sh("printf a; sleep 100")]);
  await expect.poll(output).toBe("a\na");
});

test("short, long and the supervisor's own lines stay whole in one full pipe", async () => {
  const { path, fd } = openFifo();
  const [short, long] = ["s".repeat(700), "l".repeat(9_000)];
  const { child } = await runSupervisor([sh(`yes ${short} >&2`), sh(`yes ${long}`)], fd);
  child.kill("SIGUSR2");
  const input = createReadStream(path, { highWaterMark: 5_000 });
  const seen = new Set<string>();
  let lines = 0;
  for await (const line of createInterface({ input })) {
    seen.add(line);
    if (++lines > 10_000 && seen.size >= 3) break;
  }
  input.destroy();
  expect(seen).toEqual(new Set([short, long, "{}"]));
});

test("a stalled output that a child process shares slows the program, and the supervisor exits at SIGTERM", async () => {
  const cwd = scratchFolder();
  const flood = sh(
    "until [ -e go ]; do sleep 0.05; done; timeout 1 head -c 30000000 /dev/zero || echo slowed > result; yes",
  );
  const { child } = await runSupervisor([{ ...flood, cwd }, { script: "child.mjs" }], openFifo().fd);
  closeSync(openSync(`${cwd}/go`, "w"));
  await expect.poll(() => contentOf(`${cwd}/result`)).toBe("slowed\n");
  child.kill("SIGTERM");
  expect(await once(child, "exit")).toEqual([0, null]);
});

test("a program logs more than a pipe holds while it saves after its supervisor's death", async () => {
  const cwd = scratchFolder();
  const saving = sh("trap 'seq 100000; seq 100000 >&2; echo saved > work; exit' TERM; sleep 100 & echo up; wait");
  const { child } = await runSupervisor([{ ...saving, cwd, output: "up" }]);
  child.kill("SIGKILL");
  await expect.poll(() => contentOf(`${cwd}/work`)).toBe("saved\n");
});

test("a program's output ends only when a slow destination has its last line", async () => {
  let copied = "";
  const slow = new Writable({
    write(chunk, _encoding, done) {
      copied += String(chunk);
      setTimeout(done, 5);
    },
  });
  await new ProgramOutput(
    spawn("seq", ["25000"]).stdout as never,
    slow as never,
    new EnvironmentSecrets({}),
  ).readToEnd();
  expect(copied.slice(-6)).toBe("25000\n");
});
