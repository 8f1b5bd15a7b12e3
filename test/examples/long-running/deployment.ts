/** The compiled files of one page, with the processes and servers that a scenario starts for them. */
import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { transformSync } from "esbuild";
import { inject, type TestContext } from "vitest";
import type { CodeBlock } from "../../../docs/site/code-blocks.js";
import { startNatsServer } from "../../support/servers/nats-server.js";
import { freePort } from "../../support/ports.js";
import { findPostgres, startPostgres } from "../../support/servers/postgres.js";
import { Program } from "./program.js";

/** Twice the longest default lease, which is the 12 s of tasks and locks. */
const OUTAGE_MS = 25_000;

export interface Server {
  readonly url: string;
  crash(): Promise<void>;
  restart(): Promise<void>;
}

export class Deployment {
  /** Inside the copy of the built package, so that the files can import it by its name. */
  readonly folder: string = mkdtempSync(join(inject("programs"), "page-"));
  readonly env: NodeJS.ProcessEnv = {};
  readonly #programs: Program[] = [];
  readonly test: TestContext;

  constructor(blocks: readonly CodeBlock[], test: TestContext) {
    this.test = test;
    for (const { file, code } of blocks) if (file !== null) this.save(file, code);
    test.onTestFailed(() => {
      for (const { command, stdout, stderr } of this.#programs)
        console.error(`${command}:\n${stdout.slice(-300)}${stderr.slice(-3_000)}`);
    });
  }

  /** What all programs have printed, including those that have ended. */
  get stdout(): string {
    return this.#programs.map(({ stdout }) => stdout).join("");
  }

  /** The commands of the programs that have not ended. */
  get running(): readonly string[] {
    const running = this.#programs.filter(({ child }) => child.exitCode === null && child.signalCode === null);
    return running.map(({ command }) => command);
  }

  /** Compiles a file, because production runs `node` without a loader. */
  save(file: string, source: string): void {
    const { code } = transformSync(source, { loader: "ts", target: "node20" });
    writeFileSync(join(this.folder, file.replace(/ts$/, "js")), code);
  }

  async start(command: string, variables: NodeJS.ProcessEnv = {}): Promise<Program> {
    const program = new Program(this.folder, command, await freePort(), { ...this.env, ...variables });
    this.#programs.push(program);
    this.test.onTestFinished(() => program.kill());
    return program;
  }

  /** Sends SIGTERM as soon as the program listens for it, and expects a clean exit. */
  async interruptStart(command: string): Promise<void> {
    const program = await this.start(command, { SIGTERM_AT: "stopOnSignals" });
    await program.exited();
  }

  /** Sends SIGTERM while the program waits for a server that is down. It holds no work yet, so the signal ends it. */
  async interruptConnect(command: string): Promise<void> {
    const program = await this.start(command, { SIGTERM_AT: "connect" });
    await program.exited("SIGTERM");
  }

  async postgres(): Promise<Server> {
    const server = await startPostgres(await findPostgres());
    this.test.onTestFinished(async () => server[Symbol.asyncDispose]());
    const url = server.connectionString;
    Object.assign(this.env, { DATABASE_URL: url, STORAGE: url });
    return { url, crash: () => server.crash(), restart: () => server.restart(0) };
  }

  async nats(): Promise<Server> {
    const server = await startNatsServer({ jetstream: true });
    this.test.onTestFinished(() => server.stop());
    this.env["NATS_URL"] = server.url;
    return { url: server.url, crash: () => server.kill(), restart: () => server.restart() };
  }

  /** Keeps the server down until all leases have ended. `check` runs just before the server returns. */
  async outage(server: Server, check?: () => Promise<unknown>): Promise<void> {
    await server.crash();
    await sleep(OUTAGE_MS);
    await check?.();
    await server.restart();
  }
}
