/** The agent example as a process on a folder, with the real AI SDK, MCP client and filesystem server. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, inject, onTestFinished, test } from "vitest";

interface Agent {
  readonly taskId: string;
  readonly state: string;
  readonly proposal?: { readonly toolCallId: string };
}

interface Job {
  readonly state: string;
  readonly answers: readonly string[];
  readonly agents: readonly Agent[];
}

const FILES = ["a.txt", "b.txt", "c.txt"];

async function createData(): Promise<string> {
  const data = await mkdtemp(join(tmpdir(), "agent-"));
  onTestFinished(() => rm(data, { recursive: true }));
  await mkdir(join(data, "files"));
  for (const file of FILES) await writeFile(join(data, "files", file), file);
  return data;
}

function contentsIn(data: string): Promise<string[]> {
  return Promise.all(FILES.map((file) => readFile(join(data, "files", file), "utf8")));
}

async function startServer(data: string) {
  const env = { ...process.env, DATA: data, DATABASE_URL: undefined, PORT: "0" };
  const program = join(inject("programs"), "examples/agent/server.js");
  const child = spawn(process.execPath, [program], { env, stdio: ["ignore", "pipe", "inherit"] });
  const closed = once(child, "close");
  const end = (signal: NodeJS.Signals): Promise<unknown[]> => {
    child.kill(signal);
    return closed;
  };
  onTestFinished(async () => void (await end("SIGKILL")));
  const lines: string[] = [];
  const output = createInterface({ input: child.stdout }).on("line", (line) => lines.push(line));
  const printed = (start: string): string[] =>
    lines.flatMap((line) => (line.startsWith(start) ? line.slice(start.length) : []));
  const prints = async (start: string): Promise<string> => {
    while (printed(start).length === 0) await once(output, "line");
    return printed(start)[0] as string;
  };
  const url = await prints("listening on ");
  const get = async <Body>(path: string): Promise<Body> => (await (await fetch(url + path)).json()) as Body;
  const send = async (method: string, path: string, body: object = {}): Promise<void> => {
    const headers = { "content-type": "application/json" };
    const response = await fetch(url + path, { method, headers, body: JSON.stringify(body) });
    expect(response.ok, await response.text()).toBe(true);
  };
  const states = async (): Promise<string[]> => (await get<Job>("/jobs/1")).agents.map(({ state }) => state);
  return { url, end, printed, prints, get, send, states };
}

test("its agents resume after kill -9, wait for approvals, and stream their tokens", async () => {
  const data = await createData();
  const first = await startServer(data);
  await first.send("PUT", "/jobs/1", { tenant: "acme", files: FILES });
  const interrupted = await first.prints("paid for: I want to write ");
  await first.end("SIGKILL");
  const paid = first.printed("paid for: ");
  expect(paid.indexOf(`I want to write ${interrupted}`), "the third agent waits for its tenant").toBeLessThan(3);

  const second = await startServer(data);
  await expect.poll(second.states).toEqual(["delayed", "delayed", "delayed"]);
  expect(await contentsIn(data)).toEqual(FILES);
  const streamed = fetch(`${second.url}/jobs/1/tokens`).then((response) => response.text());
  for (const { taskId, proposal } of (await second.get<Job>("/jobs/1")).agents)
    await second.send("POST", "/approvals", { taskId, toolCallId: proposal?.toolCallId });
  await expect.poll(() => second.get("/jobs/1")).toMatchObject({ state: "done" });

  expect(await contentsIn(data)).toEqual(["A.TXT", "B.TXT", "C.TXT"]);
  expect((await second.get<Job>("/jobs/1")).answers.toSorted()).toEqual(FILES.map((file) => `I have edited ${file}`));
  expect(second.printed("paid for: I will read ")).not.toContain(interrupted);
  paid.push(...second.printed("paid for: "));
  expect(new Set(paid).size).toBe(9);
  expect(paid.length, "only the two calls in flight are repeated").toBeLessThanOrEqual(11);
  const chunks = (await streamed)
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as { invocation: string; event: { text: string } });
  const tokens = chunks.filter(({ invocation }) => invocation === "a.txt").map(({ event }) => event.text);
  expect(tokens.slice(-4)).toEqual(["I", " have", " edited", " a.txt"]);
});

test("cancelling a job ends all its agents, and a missing file is only an answer", async () => {
  const data = await createData();
  const server = await startServer(data);
  await server.send("PUT", "/jobs/2", { tenant: "other", files: ["missing.txt"] });
  await server.send("PUT", "/jobs/1", { tenant: "acme", files: FILES });
  await expect.poll(server.states).toContain("delayed");
  const { agents } = await server.get<Job>("/jobs/1");
  await server.send("POST", "/jobs/1/cancel");

  const stateOf = async ({ taskId }: Agent) => (await server.get<Agent>(`/agents/${encodeURIComponent(taskId)}`)).state;
  await expect.poll(() => Promise.all(agents.map(stateOf))).toEqual(["cancelled", "cancelled", "cancelled"]);
  await expect.poll(() => server.get("/jobs/2")).toMatchObject({ answers: ["I cannot edit missing.txt"] });
  expect(await contentsIn(data)).toEqual(FILES);
  expect(await server.end("SIGTERM")).toEqual([0, null]);
});

test("it edits a file of 1 MB, mails once beside the approval, and declines a larger file", async () => {
  const data = await createData();
  const text = "one 🎉 word\n".repeat(72_000);
  await writeFile(join(data, "files/a.txt"), text);
  await writeFile(join(data, "files/b.txt"), text + text);
  const server = await startServer(data);
  await server.send("PUT", "/jobs/1", { tenant: "acme", files: ["a.txt", "b.txt"] });
  await expect.poll(server.states).toEqual(["delayed"]);
  await server.prints("mailed: ");
  for (const { taskId, proposal } of (await server.get<Job>("/jobs/1")).agents)
    await server.send("POST", "/approvals", { taskId, toolCallId: proposal?.toolCallId });

  const answers = ["I cannot edit b.txt", "I have edited a.txt"];
  await expect.poll(() => server.get("/jobs/1")).toMatchObject({ state: "done", answers });
  expect((await contentsIn(data))[0] === text.toUpperCase()).toBe(true);
  expect(server.printed("mailed: ")).toEqual(["Please approve a.txt"]);
});
