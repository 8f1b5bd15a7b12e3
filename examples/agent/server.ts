// Agents that edit files after an approval, and survive `kill -9`. It needs no network, key or database.
// It has no authentication, and all tenants share one folder. Read agent.ts first.
//
//   mkdir -p .agent-data/files && echo hello > .agent-data/files/a.txt
//   npx tsx examples/agent/server.ts
//   curl -X PUT localhost:3000/jobs/1 --json '{"tenant":"acme","files":["a.txt"]}' && curl -N localhost:3000/jobs/1/tokens
//   curl localhost:3000/jobs/1
//   curl localhost:3000/approvals --json '{"taskId":"…","toolCallId":"…"}'
import { mkdir } from "node:fs/promises";
import { resolve } from "node:path";
import { Readable } from "node:stream";
import Fastify from "fastify";
import { ActorError, type App, startApp, stopOnSignals } from "fractal-tree/app";
import { z } from "zod";
import { agent, approve, runAgent } from "./agent.js";
import { fileServer } from "./files.js";
import { job } from "./job.js";
import { mockModel } from "./model.js";

const { DATA = ".agent-data", DATABASE_URL, PORT = "3000" } = process.env;
const folder = resolve(DATA, "files");
await mkdir(folder, { recursive: true });

const http = Fastify({ logger: { level: "warn" } });
const app: App = await startApp({
  name: "agents",
  storage: DATABASE_URL ?? `file:${resolve(DATA, "storage")}`,
  actors: [job],
  tasks: agent.handler((context) => runAgent(app, mockModel, context)),
  children: [{ id: "files", start: fileServer(folder) }],
  logger: http.log,
});
const jobs = app.actors.of(job);

const Name = z.string().min(1).max(64);
const NewJob = z.object({ tenant: Name, files: z.array(Name).max(20) });
const Approval = z.object({ taskId: z.string().min(1), toolCallId: Name });
type ById = { Params: { id: string } };

http.put<ById>("/jobs/:id", async ({ params, body }, reply) => {
  const { tenant, files } = NewJob.parse(body);
  await jobs.create(params.id, { tenant, files: [...new Set(files)] });
  return reply.code(202).send();
});

http.get<ById>("/jobs/:id", async ({ params }, reply) => {
  const { value, context, invocations } = await jobs.explain(params.id);
  const taskIds = invocations.flatMap(({ handoff }) => handoff?.id ?? []);
  return reply.send({ state: value, answers: context.answers, agents: await Promise.all(taskIds.map(describeAgent)) });
});

http.get<ById>("/agents/:id", ({ params }) => describeAgent(params.id));

async function describeAgent(taskId: string): Promise<object> {
  const task = await app.tasks.get(taskId);
  return { taskId, state: task?.state, proposal: task?.progress };
}

http.get<ById>("/jobs/:id/tokens", ({ params }, reply) => {
  const closed = new AbortController();
  reply.raw.on("close", () => closed.abort());
  const chunks = Readable.from(jobs.stream(params.id, { signal: closed.signal }));
  return reply.type("application/x-ndjson").send(chunks.map((chunk) => `${JSON.stringify(chunk)}\n`));
});

http.post<ById>("/jobs/:id/cancel", async ({ params }, reply) => {
  await jobs.send(params.id, { type: "cancel" });
  return reply.code(204).send();
});

http.post("/approvals", async ({ body }, reply) => {
  const { taskId, toolCallId } = Approval.parse(body);
  await approve(app, taskId, toolCallId);
  return reply.code(204).send();
});

http.setErrorHandler((error, _, reply) => {
  if (error instanceof z.ZodError) return reply.code(400).send(error.issues);
  if (error instanceof ActorError && error.code === "ACTOR_NOT_FOUND") return reply.code(404).send();
  if (error instanceof ActorError && error.code === "ACTOR_DONE") return reply.code(409).send();
  return reply.send(error);
});

console.log(`listening on ${await http.listen({ host: "127.0.0.1", port: Number(PORT) })}`);
stopOnSignals(app, { server: http.server });
