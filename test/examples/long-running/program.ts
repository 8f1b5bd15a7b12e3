/** A running program of the manual, and the checks of how it ends. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { assert } from "vitest";
import { eventually } from "../../support/eventually.js";
import { signalChild } from "../../support/servers/nats-server.js";

const PRELOAD = new URL("./early-signal.mjs", import.meta.url).href;

export class Program {
  readonly child: ChildProcess;
  readonly command: string;
  readonly port: number;
  stdout = "";
  stderr = "";
  #isClosed = false;

  constructor(cwd: string, command: string, port: number, variables: NodeJS.ProcessEnv) {
    this.command = command;
    this.port = port;
    const env = { PATH: `${cwd}:${process.env["PATH"]}`, HOST: "127.0.0.1", PORT: String(port), ...variables };
    this.child = spawn(process.execPath, ["--import", PRELOAD, ...command.split(" ")], { cwd, env });
    this.child.stdout?.on("data", (chunk: Buffer) => (this.stdout += String(chunk)));
    this.child.stderr?.on("data", (chunk: Buffer) => (this.stderr += String(chunk)));
    void once(this.child, "close").then(() => (this.#isClosed = true));
  }

  /** Resolves with the body of the answer, whose status must be 200. */
  async request(path: string, method = "GET"): Promise<string> {
    const response = await fetch(`http://127.0.0.1:${this.port}${path}`, { method });
    const body = await response.text();
    assert.strictEqual(response.status, 200, `${this.command} ${path}: ${body}`);
    return body;
  }

  printed(text: string): Promise<void> {
    return eventually(() => assert.include(this.stdout, text, this.command));
  }

  kill(): Promise<void> {
    return signalChild(this.child, "SIGKILL", true);
  }

  /** Sends SIGTERM to the program, which must still run, and expects a clean exit. */
  async stop(): Promise<void> {
    assert.strictEqual(this.child.kill("SIGTERM"), true, `${this.command} still runs`);
    await this.exited();
  }

  /** Expects this exit code or signal, and no stack trace. Also waits for the children that share the output. */
  async exited(expected: 0 | "SIGTERM" = 0): Promise<void> {
    await eventually(() => assert.strictEqual(this.#isClosed, true, `${this.command} has exited`));
    assert.strictEqual(this.child.exitCode ?? this.child.signalCode, expected, this.command);
    assert.notMatch(this.stderr, /^\s+at /m, this.command);
    assert.notInclude(this.stderr, "stopOnSignals", `${this.command} closes its server in time`);
  }
}
