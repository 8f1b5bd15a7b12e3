import { readFile } from "node:fs/promises";
import { PassThrough } from "node:stream";
import { describe, expect, test } from "vitest";
import { streamProgram } from "../../src/index.js";
import { collect, streamOf } from "../streams/kit.js";

const shell = (script: string, options = {}) => streamProgram("sh", ["-c", script], options);

async function stateOf(pid: unknown): Promise<string> {
  return /\) ([^Z])/.exec(await readFile(`/proc/${String(pid)}/stat`, "utf8").catch(() => ""))?.[1] ?? "gone";
}

describe.skipIf(process.platform !== "linux")("streamProgram", () => {
  test("yields every line, also a last one without an end", async () => {
    const lines = await collect(shell("seq 100000; printf 'ü\\r\\n\\nlast'"));
    expect([lines.length, lines[99_999], ...lines.slice(-3)]).toEqual([100_003, "100000", "ü", "", "last"]);
  });

  test("answers its input line by line", async () => {
    const input = new PassThrough();
    const lines = streamProgram("cat", [], { input });
    for (const word of ["one", "two"]) {
      input.write(`${word}\n`);
      expect((await lines.next()).value).toBe(word);
    }
    input.end();
    expect((await lines.next()).done).toBe(true);
    expect(await collect(streamProgram("cat", [], { input: streamOf(["a\n", "b"]) }))).toEqual(["a", "b"]);
  });

  test("throws a program's failure after its lines", async () => {
    expect(await collect(shell("echo a; echo b; exit 3"))).toEqual(["a", "b", expect.stringContaining("3")]);
    await expect(streamProgram("no-such-program").next()).rejects.toMatchObject({ code: "ENOENT" });
    await expect(shell("true", { onLine: () => {} }).next()).rejects.toMatchObject({ code: "INVALID_OPTION" });
  });

  test("lets the program wait while the loop does, and ends it and its descendants with the loop", async () => {
    const lines = shell("sleep 600 & echo $! $$; exec yes");
    const [sleeper, printer] = ((await lines.next()).value as string).split(" ");
    const waitingIn = () =>
      readFile(`/proc/${printer}/cmdline`, "utf8").then(async (name) => name + (await stateOf(printer)));
    await expect.poll(waitingIn).toBe("yes\0S");
    const written = async () => Number(/wchar: (\d+)/.exec(await readFile(`/proc/${printer}/io`, "utf8"))?.[1]);
    expect(await written()).toBeLessThan(2_000_000);
    await lines.return();
    expect([await stateOf(sleeper), await stateOf(printer)]).toEqual(["gone", "gone"]);
  });

  test("stops the program at its signal while the loop waits, and then throws instead of the lines that are left", async () => {
    const stop = new AbortController();
    const lines = shell("echo $$; exec yes", { signal: stop.signal });
    const pid = (await lines.next()).value;
    stop.abort(new Error("enough"));
    await expect.poll(() => stateOf(pid)).toBe("gone");
    expect(await collect(lines)).toEqual(["enough"]);
  });
});
