import { PassThrough, Writable } from "node:stream";
import { beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { createNode, executable, memoryTransport, runProgram } from "../../src/index.js";
import { EnvironmentSecrets } from "../../src/processes/environment-secrets.js";
import { ProgramOutput } from "../../src/processes/program-output.js";

const KEY = "sk_test_QQQQQQQQQQQQ";
const env = {
  STRIPE_API_KEY: KEY,
  SIGNING_SECRET: Array.from({ length: 12 }, (_, line) => `QQQQQQ${line}`).join("\n"),
};

/** Returns the log of a supervisor whose program has failed. */
async function logOf(start: ReturnType<typeof executable>): Promise<string> {
  const lines: unknown[] = [];
  const log = (...line: unknown[]): void => void lines.push(line);
  const node = createNode({
    path: "shop",
    transport: memoryTransport(),
    logger: { debug: log, info: log, warn: log, error: log },
    children: [{ id: "payments", restart: "temporary", start }],
  });
  onTestFinished(() => node.stop().then(() => {}));
  await node.start().catch(log);
  const text = (): string => JSON.stringify(lines, (_, value) => (value instanceof Error ? value.message : value));
  await expect.poll(text).toMatch(/exit code 1|cannot attach/);
  return text();
}

describe.skipIf(process.platform === "win32")("a failed program", () => {
  beforeEach(() => {
    const copied = vi.spyOn(process.stderr, "write").mockReturnValue(true);
    return () => copied.mockRestore();
  });

  describe.each([
    ["in a line", 'echo "Invalid key $STRIPE_API_KEY"'],
    ["at the cut of the reason", 'printf "%s%0795d" "$STRIPE_API_KEY" 0'],
    ["at the cut of the last lines", 'printf "%s%08187d" "$STRIPE_API_KEY" 0'],
    ["in a URL at the cut of the last lines", 'printf "postgres://me:QQQQQQQQ@db/%08182d" 0'],
    ["of more lines than are kept", 'echo "$SIGNING_SECRET"'],
    ["with a prefix in each line", 'echo "$SIGNING_SECRET" | sed "s/^/> /"'],
  ])("that prints a secret %s", (_, script) => {
    const args = ["-c", `(${script}) >&2; exit 1`];

    test("leaves it out of the supervisor's log", async () => {
      expect(await logOf(executable("sh", args, { env }))).not.toContain("QQQ");
    });

    test("leaves it out of the error of runProgram", async () => {
      const stderr = expect.stringMatching(/^[^Q]+$/);
      await expect(runProgram("sh", args, { env })).rejects.toMatchObject({ stderr });
    });
  });

  test("leaves a secret out of the message of a failed attach", async () => {
    const attach = (): never => {
      throw new Error(`unexpected greeting ${KEY}`);
    };
    const log = await logOf(executable("cat", [], { env, attach }));
    expect(log).toContain("cannot attach to cat: unexpected greeting ***");
    expect(log).not.toContain("cannot attach to cat: unexpected greeting sk");
  });
});

test("the last lines have no part of a secret that lies across chunks, or across the start of the kept text", () => {
  const secret = `<${"Q".repeat(997)}>`;
  const source = new PassThrough();
  const target = new Writable({ write: (_chunk, _encoding, done) => done() });
  const output = new ProgramOutput(source as never, target as never, new EnvironmentSecrets({ API_TOKEN: secret }));
  for (let count = 0; count < 100; count++) {
    source.emit("data", Buffer.from(secret.slice(0, 500)));
    source.emit("data", Buffer.from(secret.slice(500)));
    expect(output.lastLines).toMatch(/^\*+$/);
  }
  source.destroy();
});

test("secrets that overlap are masked as one", () => {
  const secrets = new EnvironmentSecrets({ A_TOKEN: "abcdef", B_TOKEN: "abcdefgh", C_TOKEN: "ghijkl" });
  expect(secrets.mask("(abcdefghijkl)")).toBe("(***)");
});

test("short values, other variables and the fencing token stay", () => {
  const secrets = new EnvironmentSecrets({ USE_TOKEN: "1", REGION: "europe", FRACTAL_TREE_FENCING_TOKEN: "1234567" });
  expect(secrets.mask("1234567 is stale in europe")).toBe("1234567 is stale in europe");
});
