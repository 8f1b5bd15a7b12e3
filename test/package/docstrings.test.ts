/** The examples in docstrings compile against the package as users import it. */
import { execFile } from "node:child_process";
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it } from "vitest";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const EXAMPLE = /^ *\* ```ts\n([\s\S]*?)^ *\* ```$/gm;

/** What the examples take for granted. */
const PREAMBLE = `import { type ChildFailure, type Commands, contract, clientName, createClient, createNode, elect, failureOf, HandlerError, hostMachine, type LogMachine, memoryLog, memoryTransport, type Node, operation, type Term, watchLeader } from "fractal-tree";
import { connectNats, jetStreamLog } from "fractal-tree/nats";
import { barriers, elections, guardRequests, guardTransaction, holdLock, hosting, hostStatus, locks, readGuarded, replicas, singleton, type SqlClient, stores, tasks, useMachine, writeGuarded } from "fractal-tree/services";
import { dashboard, serveInspector } from "fractal-tree/dashboard";
import { raftLog, raftOperator } from "fractal-tree/raft";
import { prometheusMetrics } from "fractal-tree/prometheus";
import { openTelemetryMetrics, openTelemetryTraces } from "fractal-tree/opentelemetry";
import { memberPath, nodeOperations, pool, poolAt, serveHealth } from "fractal-tree";
import { ask, reply, type ReplyTo } from "fractal-tree";
import { callTree, executable, runProgram, machineAt, nodeChildren, nodeOf, sendToNode, streamCall, streamProgram } from "fractal-tree";
import { mergers } from "fractal-tree/machines";
import { HandoffProtocol, parallel, postgresState, sequential, serveSteps, variable, workflows, workSteps } from "fractal-tree/workflows";
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { parseTemplate, schedules, snooze, task, taskFailureOf, workstreams } from "fractal-tree/services";
import { backupLog, type Log, restoreLog, restoreLogs } from "fractal-tree";
import { actorKind, actorLogNames, actors, fromTask, fromWorkflow, logActors, memoryActors, postgresActors } from "fractal-tree/actors";
import { connectApp, enqueueTask, linkTasks, sharedApp, startApp } from "fractal-tree/app";
import { postgresBacklog, postgresLog, postgresTransport } from "fractal-tree/postgres";
import { replayCrash, runningTask, SkippingClock, testApp } from "fractal-tree/testing";
import { stepType, workflow } from "fractal-tree/workflows";
import { eventTimeMs, stepTimeMs } from "fractal-tree/actors";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { setup } from "xstate";
import { z } from "zod";
declare const node: Node;
declare const commands: Commands;
declare const order: StandardSchemaV1<{ sku: string }>;
declare const reservation: StandardSchemaV1<{ reserved: number }>;
declare const signal: AbortSignal;
declare function write(text: string): Promise<void>;
const models = contract("models", 1, { answer: operation<string, AsyncIterable<string>>() });
`;

async function examplesIn(file: string): Promise<readonly string[]> {
  const text = await readFile(join(ROOT, "src", file), "utf8");
  return Array.from(text.matchAll(EXAMPLE), ([, lines = ""]) => lines.replaceAll(/^ *\* ?/gm, ""));
}

it("compile", async () => {
  const files = (await readdir(join(ROOT, "src"), { recursive: true })).filter((name) => name.endsWith(".ts"));
  const examples = (await Promise.all(files.map(examplesIn))).flat();
  expect(examples.length).toBeGreaterThan(10);
  // Below the package, whose name it then finds.
  const folder = await mkdtemp(join(ROOT, ".examples-"));
  try {
    // Each in a function of its own: nothing is checked as usual after one that throws.
    const functions = examples.map((example, place) => `export async function example${place}() {\n${example}}\n`);
    const program = PREAMBLE + functions.join("");
    await writeFile(
      join(folder, "examples.ts"),
      `${program}void [mergers, order, reservation, tasks, barriers, elections, useMachine, createServer, guardRequests, guardTransaction, readGuarded, writeGuarded, hosting, locks, replicas, singleton, stores, connectNats, contract, createNode, elect, hostMachine, jetStreamLog, memoryLog, memoryTransport, operation, node, commands, watchLeader];\n`,
    );
    const config = {
      extends: "../tsconfig.json",
      compilerOptions: { noUnusedLocals: false },
      files: ["examples.ts"],
      include: [],
    };
    await writeFile(join(folder, "tsconfig.json"), JSON.stringify(config));
    const args = ["node_modules/typescript/bin/tsc", "--noEmit", "-p", folder];
    const said = await promisify(execFile)(process.execPath, args, { cwd: ROOT }).then(
      () => "",
      ({ stdout }: { readonly stdout: string }) => stdout,
    );
    expect(said).toBe("");
  } finally {
    await rm(folder, { recursive: true });
  }
});
