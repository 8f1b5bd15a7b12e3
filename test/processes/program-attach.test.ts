import { once } from "node:events";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test, vi } from "vitest";
import { codeOf } from "../../src/base/mishaps.js";
import { contract, createNode, executable, memoryTransport, operation } from "../../src/index.js";
import type { AttachContext, ExecutableOptions, OwnedChildSpec } from "../../src/index.js";
import { recorder } from "../app/shop.js";
import { isRunning } from "./processes.js";

const shell = contract("shell", 1, { run: operation<string, string>() });

/** Sends one command at a time to `sh`. Like many clients, it notices neither an error nor the program's end. */
function speak({ stdin, stdout, node, signal }: AttachContext) {
  const lines = createInterface({ input: stdout });
  const printed: string[] = [];
  lines.on("line", (line) => printed.push(line));
  const run = vi.fn<(command: string) => Promise<string>>(async (command) => {
    stdin.write(`${command}\n`);
    return String((await once(lines, "line"))[0]);
  });
  node.serve(shell, { run });
  return { run, printed, signal };
}

type Client = ReturnType<typeof speak>;

async function supervise(
  options: ExecutableOptions<Client> = {},
  spec: Partial<OwnedChildSpec> = {},
  args: string[] = [],
) {
  const clients: Client[] = [];
  const attach = (context: AttachContext) => clients[clients.push(speak(context)) - 1] as Client;
  const { logger, warnings } = recorder();
  const shop = createNode({ path: "shop", transport: memoryTransport(), logger });
  onTestFinished(() => shop.stop());
  await shop.start();
  await shop.startChild({ ...spec, id: "sh", start: executable("sh", args, { attach, ...options }) });
  const run = (command: string) => shop.call("shop.sh", shell.run, command, { timeoutMs: 600_000 });
  return { shop, clients, run, warnings };
}

test("a program that dies fails its calls, and its successor is attached", async () => {
  const { run, clients } = await supervise();
  const pid = await run("echo $$");
  await expect(run("exit 3")).rejects.toMatchObject({ code: "EXECUTOR_LOST" });
  await expect.poll(() => run("echo $$")).not.toBe(pid);
  expect(clients.map(({ signal }) => signal.aborted)).toEqual([true, false]);
});

test("an answer just before the exit reaches its caller", async () => {
  const { run } = await supervise();
  expect(await run("echo bye; exit 3")).toBe("bye");
});

test.each([
  ["kill -9 $$", "EXECUTOR_LOST"],
  ["exit 3", "EXECUTOR_LOST"],
  ["exit 0", "text"],
  ["exec >&-", "text"],
])("a call that reads to the end of the output, after %s, gives %s", async (end, expected) => {
  let output: Promise<string> | undefined;
  const attach = (context: AttachContext) => {
    const client = speak(context);
    client.run.mockImplementation((command) => {
      context.stdin.write(`${command}\n`);
      output = text(context.stdout);
      return output;
    });
    return client;
  };
  const { run } = await supervise({ attach });
  expect(await run(`printf text; ${end}`).catch(codeOf)).toBe(expected);
  expect(await output).toBe("text");
});

test.runIf(process.platform === "linux")("a program can open its input by name, and sees its end", async () => {
  const { shop, run, clients } = await supervise({}, {}, ["-c", "cat /dev/stdin && echo ended"]);
  expect(await run("hello")).toBe("hello");
  await shop.terminateChild("sh");
  expect(clients[0]?.printed).toEqual(["hello", "ended"]);
});

test("a client may write a large request before it reads the answer", async () => {
  const request = "x".repeat(350_000);
  let answer = "";
  const attach = async (context: AttachContext) => {
    await new Promise((resolve) => context.stdin.write(`${request}\n`, resolve));
    [answer] = (await once(createInterface({ input: context.stdout }), "line")) as [string];
    return speak(context);
  };
  await supervise({ attach }, { restart: "temporary" }, ["-c", "exec cat"]);
  expect(answer).toHaveLength(request.length);
});

test("a write to a closed input does not crash the supervisor", async () => {
  const { run } = await supervise({ ready: { output: /deaf/ } }, {}, [
    "-c",
    "exec <&-; echo deaf >&2; while sleep 0.2; do echo on; done",
  ]);
  expect(await run("x".repeat(200_000))).toBe("on");
});

test.each(["terminateChild", "stop", "shutdownTree"] as const)(
  "%s lets a call finish, and then ends the input",
  async (how) => {
    const { shop, run, clients } = await supervise();
    await run("trap 'echo signalled' TERM; trap 'echo ended' EXIT; echo set");
    const answer = run("sleep 1; echo late");
    await expect.poll(() => clients[0]?.run).toHaveBeenCalledTimes(2);
    await (how === "terminateChild" ? shop.terminateChild("sh") : shop[how]());
    expect(await answer).toBe("late");
    expect(clients[0]?.printed).toEqual(["set", "late", "ended"]);
  },
);

test("a program that outlives its input gets the stop signal", async () => {
  const script = "trap 'echo signalled; exit' TERM; echo up >&2; cat; echo EOF; sleep 1000 & wait";
  const { shop, clients } = await supervise({ ready: { output: /up/ } }, {}, ["-c", script]);
  await shop.terminateChild("sh");
  expect(clients[0]?.printed).toEqual(["EOF", "signalled"]);
});

test("a crash during a stop fails the call at once", async () => {
  const { shop, run, clients } = await supervise({}, { shutdown: "infinity" });
  const answer = run("sleep 0.5; exit 3").catch((error: unknown) => error);
  await expect.poll(() => clients[0]?.run).toHaveBeenCalled();
  await shop.terminateChild("sh");
  expect(await answer).toMatchObject({ code: "EXECUTOR_LOST" });
});

test.each([
  ["rejects", () => Promise.reject(new Error("wrong version")), /cannot attach to sh: wrong version/],
  ["never resolves", () => new Promise<never>(() => {}), /not ready within 2000 ms/],
])("an attach that %s fails the start, and the program is gone", async (_, end, message) => {
  let pid = 0;
  const attach = async (context: AttachContext) => {
    pid = Number(await speak(context).run("echo $$"));
    return end();
  };
  await expect(supervise({ attach }, { restart: "temporary", startTimeoutMs: 2_000 })).rejects.toThrow(message);
  await expect.poll(() => isRunning(pid)).toBe(false);
});

test("a health check gets the client of each run", async () => {
  const checked = new Set<Client>();
  const { clients } = await supervise({
    healthCheck: { intervalMs: 50, check: ({ attached }) => checked.add(attached).size > 1 },
  });
  await expect.poll(() => checked.size).toBe(2);
  expect([...checked]).toEqual(clients);
});

test("a handler's error reaches the supervisor's log", async () => {
  const { run, clients, warnings } = await supervise();
  clients[0]?.run.mockRejectedValue(new Error("bad line"));
  await expect(run("")).rejects.toThrow("bad line");
  expect(warnings).toMatchObject([{ event: "handler.failed", path: "shop.sh" }]);
});
