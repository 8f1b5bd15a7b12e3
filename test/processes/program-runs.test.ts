import { spawn } from "node:child_process";
import { once } from "node:events";
import { createReadStream } from "node:fs";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough, Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { runProgram, type RunProgramOptions } from "../../src/index.js";
import { sample } from "../support/sample.js";
import { moduleUrl } from "./program-url.js";

async function linesOf(program: string, args: string[], options: RunProgramOptions = {}): Promise<string[]> {
  const lines: string[] = [];
  await runProgram(program, args, { ...options, onLine: (line) => lines.push(line) });
  return lines;
}

const shell = (script: string, options?: RunProgramOptions) => linesOf("sh", ["-c", script], options);

async function isRunning(pid: unknown): Promise<boolean> {
  return /\) [^Z]/.test(await readFile(`/proc/${String(pid)}/stat`, "utf8").catch(() => ""));
}

describe.skipIf(process.platform !== "linux")("runProgram", () => {
  test("passes arguments as text, and gives each line", async () => {
    const lines = await linesOf("printf", ["%s\r\n\n%s", "$HOME; ü", "no end"]);
    expect(lines).toEqual(["$HOME; ü", "", "no end"]);
  });

  test("runs git and npm in a folder", async () => {
    const cwd = await mkdtemp(join(tmpdir(), "run-program-"));
    onTestFinished(() => rm(cwd, { recursive: true }));
    await writeFile(join(cwd, "package.json"), JSON.stringify({ scripts: { greet: "echo $GREETING" } }));
    await runProgram("git", ["init", "--quiet"], { cwd });
    expect(await linesOf("git", ["status", "--short"], { cwd })).toEqual(["?? package.json"]);
    const env = { GREETING: "hello", npm_config_update_notifier: "false" };
    expect(await linesOf("npm", ["run", "--silent", "greet"], { cwd, env })).toEqual(["hello"]);
  });

  test("feeds a string, bytes or a stream, and otherwise nothing", async () => {
    for (const input of ["a\nb", Buffer.from("a\nb"), Readable.from(["a\n", "b"]), new Response("a\nb").body])
      expect(await linesOf("cat", [], { input: input as never })).toEqual(["a", "b"]);
    expect(await linesOf("cat", [])).toEqual([]);
  });

  describe("the program gets each chunk as it was given, although its buffer is filled again", () => {
    const LETTERS = "abcdefgh".split("");
    const SIZE = 5_000;
    const squeezed = (input: Required<RunProgramOptions>["input"]) => linesOf("tr", ["-s", "a-z"], { input });

    function* refilled(): Generator<Uint8Array> {
      const buffer = new Uint8Array(SIZE);
      for (const letter of LETTERS) yield buffer.fill(letter.charCodeAt(0));
    }

    async function* refilledLater(): AsyncGenerator<Uint8Array> {
      yield* refilled();
    }

    function pushing(): Readable {
      const chunks = refilled();
      return new Readable({
        read() {
          this.push(chunks.next().value ?? null);
        },
      });
    }

    function pulling(): ReadableStream<Uint8Array> {
      const chunks = refilled();
      const pull = (controller: ReadableStreamDefaultController<Uint8Array>): void => {
        const { done, value } = chunks.next();
        if (done === true) controller.close();
        else controller.enqueue(value);
      };
      return new ReadableStream({ pull }, { highWaterMark: 0 });
    }

    test.for([
      ["an async generator", refilledLater],
      ["a stream from an async generator", () => Readable.from(refilledLater())],
      ["a stream from a generator", () => Readable.from(refilled())],
      ["a stream of bytes", pushing],
      ["a web stream", pulling],
    ] as const)("%s", async ([, open]) => {
      expect(await squeezed(open())).toEqual([LETTERS.join("")]);
    });

    test("a stream whose writer waits for each write", async () => {
      const input = new PassThrough();
      const lines = squeezed(input);
      for (const chunk of refilled()) await new Promise((resolve) => input.write(chunk, resolve));
      input.end();
      expect(await lines).toEqual([LETTERS.join("")]);
    });

    test("bytes that change after the call", async () => {
      const input = Buffer.alloc(SIZE, "a");
      const lines = squeezed(input);
      input.fill("b");
      expect(await lines).toEqual(["a"]);
    });
  });

  test("the input is a pipe or the null device, which a program can open by name", async () => {
    expect(await linesOf("cat", ["/dev/stdin"], { input: "a\nb" })).toEqual(["a", "b"]);
    expect(await linesOf("readlink", ["/proc/self/fd/0"])).toEqual(["/dev/null"]);
  });

  test("takes a URL as its folder", async () => {
    expect(await linesOf("pwd", [], { cwd: pathToFileURL("/proc") })).toEqual(["/proc"]);
  });

  test("waits for the reader of a pipe, but not for a job that holds the pipe open", async () => {
    const script = "exec 3> >(sort | { sleep 0.3; cat; }); echo b >&3; echo a >&3; sleep 60 &";
    expect(await linesOf("bash", ["-c", script])).toEqual(["a", "b"]);
  });

  test("a reader's children may finish too", async () => {
    const script = "echo a > >(xargs sh -c 'sleep 0.3; echo $0')";
    expect(await linesOf("bash", ["-c", script])).toEqual(["a"]);
  });

  test("the end of a background pipeline does not take its killed writer for the end of the data", async () => {
    expect(await shell("sleep 60 | { cat; echo complete; } & sleep 0.1")).toEqual([]);
  });

  test("a reader may finish although a later job has inherited its pipe", async () => {
    expect(await linesOf("bash", ["-c", "exec > >(sort); echo b; echo a; sleep 60 &"])).toEqual(["a", "b"]);
  });

  test("promises that wait for later lines get them, also in a heap that other data fills", async () => {
    const source = moduleUrl("run-program.js").href;
    const program = `import { runProgram } from "${source}";
      globalThis.cache = Array.from({ length: 100 }, () => Array(100_000).fill(0.5));
      let store;
      const stored = new Promise((resolve) => (store = resolve));
      const onLine = (line) => (Number(line) === 19_000 && store(), stored);
      await runProgram("seq", ["-f", "%0100.0f", "19000"], { onLine });
      console.log("stored");`;
    const flags = ["--max-old-space-size=160", "--input-type=module", "--eval", program];
    expect(await linesOf(process.execPath, flags)).toEqual(["stored"]);
  });

  test("a job that has inherited the input is no reader", async () => {
    expect(await shell("exec 3<&0; (sleep 2; echo late) <&3 &", { input: "text" })).toEqual([]);
  });

  test("warns when it kills a reader that does not finish", async () => {
    using warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    const [pid] = await shell("true | sleep 60 & echo $!");
    expect(await isRunning(pid)).toBe(false);
    expect(warn).toHaveBeenCalledWith(expect.stringMatching(/\(sleep\).*make sh wait for it/), expect.anything());
  });

  test("an abort during the wait for a reader rejects, and a warning names the reader", async () => {
    using warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    const stop = new AbortController();
    // The reader's input ends when the wait begins, because that kills the background job.
    const script = "exec 3> >(cat; echo waiting; exec sleep 60); sleep 60 &";
    const run = runProgram("bash", ["-c", script], { signal: stop.signal, onLine: () => stop.abort() });
    await expect(run).rejects.toMatchObject({ name: "AbortError" });
    const warning = /^bash has left .* \((?:bash|sleep)\), .* the call was aborted/;
    expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringMatching(warning), expect.anything());
  });

  test("an abort of a running pipeline gives no warning", async () => {
    using warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    const stop = new AbortController();
    const run = runProgram("sh", ["-c", "{ echo; sleep 60; } | cat"], {
      signal: stop.signal,
      onLine: () => stop.abort(),
    });
    await expect(run).rejects.toMatchObject({ name: "AbortError" });
    expect(warn).not.toHaveBeenCalled();
  });

  test.for([
    ["timeout 60", false],
    ["setsid", true],
  ] as const)("after an abort, whether a command under %s still runs is %s", async ([wrapper, survives]) => {
    const stop = new AbortController();
    const onLine = (pid: string) => stop.abort(Number(pid));
    const script = `${wrapper} sh -c 'echo $$; exec sleep 60' & wait`;
    const pid = await runProgram("sh", ["-c", script], { signal: stop.signal, onLine }).catch((each) => each);
    const runs = await isRunning(pid);
    if (runs) process.kill(pid, "SIGKILL");
    expect(runs).toBe(survives);
  });

  const FLOODS = [
    { lines: 200_000, length: 30, youngFlags: ["--max-semi-space-size=128"] },
    { lines: 4_000, length: 50_000, youngFlags: [] },
    { lines: 200_000, length: 30, youngFlags: [] },
  ];

  test.concurrent.for(sample(FLOODS, 2))(
    "a slow onLine slows the program before the heap is full: $lines lines, $youngFlags",
    { timeout: 90_000 },
    async ({ lines, length, youngFlags }, { expect }) => {
      const source = moduleUrl("run-program.js").href;
      const program = `import { runProgram } from "${source}";
      import { setImmediate, setTimeout } from "node:timers/promises";
      let last = setTimeout(8_000); // the database is busy at first
      let count = 0;
      // Near the limit of its heap, V8 collects garbage in every event-loop iteration, so the rows take few of them.
      const store = async (row) => (count += row.length / 100) % 200 === 0 && setImmediate();
      const onLine = (line) => {
        const row = Array(100).fill(line);
        return (last = last.then(() => store(row)));
      };
      await runProgram("seq", ["-f", "%0${length}.0f", "${lines}"], { onLine });
      console.log(count);`;
      const heapFlags = ["--max-old-space-size=96", ...youngFlags];
      const flags = [...heapFlags, "--input-type=module", "--eval", program];
      expect(await linesOf(process.execPath, flags, { env: { NO_COLOR: "1" } })).toEqual([String(lines)]);
    },
  );

  test.concurrent("does not hold a batch of lines back because other data fills the heap", async ({ expect }) => {
    const source = moduleUrl("run-program.js").href;
    const program = `import { runProgram } from "${source}";
      let other = [];
      const batch = [];
      const onLine = () => new Promise((resolve) => {
        if (batch.push(resolve) < 1_000) return;
        if (other.length === 0) other = Array.from({ length: 190 }, () => Array(2 ** 17).fill(1.5));
        for (const store of batch.splice(0)) store();
      });
      await runProgram("seq", ["-f", "%05000.0f", "5000"], { onLine });
      console.log(other.length);`;
    const flags = ["--max-old-space-size=256", "--input-type=module", "--eval", program];
    expect(await linesOf(process.execPath, flags, { env: { NO_COLOR: "1" } })).toEqual(["190"]);
  });

  test("does not mind a program that never reads its input, and closes the stream", async () => {
    const input = new PassThrough();
    input.write(Buffer.alloc(10_000_000));
    expect([await shell("echo done", { input }), input.destroyed]).toEqual([["done"], true]);
  });

  test("rejects a stream of objects as input", async () => {
    const input = new PassThrough({ objectMode: true }).end({ sku: "A1" });
    await expect(runProgram("cat", [], { input })).rejects.toThrow("a stream of strings or bytes");
  });

  test("gives a long line whole, up to the limit", async () => {
    const lines = await shell(`head -c ${2 ** 26} /dev/zero; printf '\\r\\nnext'`);
    expect(lines.map(({ length }) => length)).toEqual([2 ** 26, 4]);
  });

  test.each([
    ["one character too long", `head -c ${2 ** 26 + 1} /dev/zero; echo; echo next`],
    ["endless", "cat /dev/zero"],
    ["endless after a carriage return", String.raw`printf 'a\rb'; cat /dev/zero`],
  ])("rejects at a line that is %s, and gives no part of it", async (_, script) => {
    const lengths: number[] = [];
    const run = runProgram("sh", ["-c", `echo first; ${script}`], { onLine: ({ length }) => lengths.push(length) });
    await expect(run).rejects.toThrow("sh printed a line of more than 67108864 characters");
    await expect(run).rejects.toMatchObject({ name: "RangeError", code: "ERR_CHILD_PROCESS_STDIO_MAXBUFFER" });
    expect(lengths).toEqual([5]);
  });

  test("splits a progress bar that exceeds the limit between two updates, and loses none", async () => {
    const lines = await shell(String.raw`yes 123456789 | head -c 70000000 | tr '\n' '\r'; echo`);
    expect(lines.map(({ length }) => length)).toEqual([67_108_859, 2_891_139]);
  });

  test("drops a line of any length without onLine", async () => {
    await expect(runProgram("head", ["-c", "200000000", "/dev/zero"])).resolves.toBeUndefined();
  });

  test("gives all lines of a failed program to a reader that stalls", async () => {
    let count = 0;
    const onLine = () => count++ % 20_000 === 0 && Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
    await expect(runProgram("sh", ["-c", "seq 60000; exit 1"], { onLine })).rejects.toThrow("exit code 1");
    expect(count).toBe(60_000);
  });

  test("rejects with the exit code and the end of the standard error, without secrets", async () => {
    using copied = vi.spyOn(process.stderr, "write").mockReturnValue(true);
    const script = 'echo "no $API_TOKEN at postgres://me:hunter2@db" >&2; exit 3';
    await expect(shell(script, { env: { API_TOKEN: "abcdef123" } })).rejects.toMatchObject({
      code: "PROGRAM_FAILED",
      message: "sh failed with exit code 3: no *** at postgres://***@db",
      exitCode: 3,
      signal: null,
      stderr: "no *** at postgres://***@db",
    });
    await expect.poll(() => copied.mock.calls.join()).toContain("no abcdef123");
    await expect(shell("kill -TERM $$")).rejects.toMatchObject({ exitCode: null, signal: "SIGTERM" });
  });

  test("tells a missing program from a missing folder", async () => {
    await expect(runProgram("no-such-program")).rejects.toThrow("not found in PATH");
    await expect(runProgram("sh", [], { cwd: "/no/such/folder" })).rejects.toThrow("is not a directory");
  });

  test("kills a child that the program leaves behind", async () => {
    const [pid] = await shell("sleep 60 & echo $!");
    expect(await isRunning(pid)).toBe(false);
  });

  test.for(["", "trap '' TERM;"])("an abort ends the group, and gives the reason: %j", async (trap) => {
    const stop = new AbortController();
    const onLine = (pid: string) => stop.abort(new Error(pid));
    const script = `${trap} sleep 60 & echo $!; wait`;
    const error = await runProgram("sh", ["-c", script], { signal: stop.signal, onLine }).catch((each) => each);
    expect(error).toBe(stop.signal.reason);
    expect(await isRunning(error.message)).toBe(false);
  });

  test("an error of onLine or of the input stops the program", async () => {
    const error = new Error("no");
    const sleeping = ["-c", "echo; sleep 60"];
    await expect(runProgram("sh", sleeping, { onLine: () => Promise.reject(error) })).rejects.toBe(error);
    const input: Readable = new Readable({ read: () => void input.destroy(error) });
    await expect(runProgram("sh", sleeping, { input })).rejects.toBe(error);
  });

  test("rejects if the input fails before the program has started, or is cut off", async () => {
    const missing = createReadStream("/no/such/file");
    await expect(runProgram("cat", [], { input: missing })).rejects.toMatchObject({ code: "ENOENT" });
    const input = new PassThrough();
    input.write("half\n");
    const cutOff = runProgram("cat", [], { input, onLine: () => input.destroy() });
    await expect(cutOff).rejects.toMatchObject({ code: "ERR_STREAM_PREMATURE_CLOSE" });
  });

  test("closes the input of a program that cannot start", async () => {
    const input = new PassThrough();
    await expect(runProgram("no-such-program", [], { input })).rejects.toThrow("not found in PATH");
    expect(input.destroyed).toBe(true);
  });

  test("waits for the promises of onLine, until it is aborted", async () => {
    const error = new Error("not stored");
    const onLine = () => sleep(500).then(() => Promise.reject(error));
    await expect(runProgram("echo", ["result"], { onLine })).rejects.toBe(error);
    const hanging = { onLine: () => new Promise(() => {}), signal: AbortSignal.timeout(500) };
    await expect(runProgram("echo", ["result"], hanging)).rejects.toMatchObject({ name: "TimeoutError" });
  });

  test.for<object>([
    { cwd: 1 },
    { cwd: new URL("https://example.com") },
    { input: {} },
    { onLine: "x" },
    { signal: {} },
    { shell: true },
  ])("rejects the option %j", async (options) => {
    await expect(runProgram("true", [], options)).rejects.toMatchObject({ code: "INVALID_OPTION" });
  });

  test("the group is killed when the calling process dies", async () => {
    const source = moduleUrl("run-program.js").href;
    const program = `import { runProgram } from "${source}";
      await runProgram("sh", ["-c", "sleep 60 & echo $!; wait"], { onLine: console.log });`;
    const caller = spawn(process.execPath, ["--input-type=module", "--eval", program]);
    const pid = Number(await once(caller.stdout, "data"));
    expect(await isRunning(pid)).toBe(true);
    caller.kill("SIGKILL");
    await vi.waitFor(async () => expect(await isRunning(pid)).toBe(false), { timeout: 10_000 });
  });
});
