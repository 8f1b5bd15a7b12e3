/** A Node.js program that a test has started. It needs no hook of the test, so that tests can run side by side. */
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { assert, vi } from "vitest";
import { unexpectedStderr } from "../support/failure-warnings.js";
import { PATIENTLY } from "../support/patience.js";

/** Variables that would point a program at a developer's own server, or colour its output. */
const NOT_INHERITED = /^(?:NATS_URL|DATABASE_URL|PROVIDER_URL|STORAGE|FORCE_COLOR)$/;

/** What the MCP server of the agent example writes to stderr when it starts. */
const MCP_BANNER = /^(?:Secure MCP Filesystem Server running|Client does not support MCP Roots,) .*\n/gm;

export class RunningProgram {
  static readonly #all = new Set<RunningProgram>();
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #closed: Promise<unknown[]>;
  readonly #name: string;
  #stdout = "";
  #stderr = "";

  constructor(cwd: string, args: readonly string[], variables: NodeJS.ProcessEnv) {
    const inherited = Object.fromEntries(Object.entries(process.env).filter(([name]) => !NOT_INHERITED.test(name)));
    this.#name = (args[0] ?? "").replaceAll(/^examples\/|\.js$/g, "");
    this.#child = spawn(process.execPath, args, { cwd, env: { ...inherited, ...variables } });
    this.#child.stdout.setEncoding("utf8").on("data", (text: string) => (this.#stdout += text));
    this.#child.stderr.setEncoding("utf8").on("data", (text: string) => (this.#stderr += text));
    this.#closed = once(this.#child, "close");
    RunningProgram.#all.add(this);
  }

  /** Ends the programs that failed tests have left behind. */
  static killAll(this: void): void {
    for (const program of RunningProgram.#all) program.#child.kill("SIGKILL");
  }

  /** Resolves with the output, once the program has ended without an error. */
  async ended(signal?: "SIGINT" | "SIGTERM"): Promise<string> {
    if (signal !== undefined) this.#child.kill(signal);
    const [code] = await this.#closed;
    if (code !== 0 || unexpectedStderr(this.#name, this.#stderr.replaceAll(MCP_BANNER, "")) !== "")
      assert.fail(`exit code ${String(code)}\n${this.#stderr}${this.#stdout}`);
    return this.#stdout;
  }

  /** Resolves with the error output once that has this text, and kills the program. */
  async killedAfterWarning(expected: string): Promise<string> {
    await vi.waitUntil(() => this.#child.exitCode !== null || this.#stderr.includes(expected), PATIENTLY);
    this.#child.kill("SIGKILL");
    return this.#stderr;
  }

  /** Resolves with the first match in the output. */
  async printed(expected: RegExp | string): Promise<string> {
    const find = (): string | undefined => {
      if (typeof expected !== "string") return expected.exec(this.#stdout)?.[0];
      return this.#stdout.includes(expected) ? expected : undefined;
    };
    await vi.waitUntil(() => this.#child.exitCode !== null || find() !== undefined, PATIENTLY);
    return find() ?? assert.fail(this.#stdout + this.#stderr);
  }
}
