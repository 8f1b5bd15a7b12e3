/** The recipes of docs/guides/child-processes.md, with the real programs. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { promisify } from "node:util";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { createNode, executable, type ExecutableHealthCheck, memoryTransport } from "../../src/index.js";
import { type DebianPackage, unpack, unpackedPrograms } from "../support/servers/debian-package.js";
import { freePort } from "../support/ports.js";
import { findPostgres, initialize, serverFolder, serverUser } from "../support/servers/postgres.js";
import { REDIS } from "../support/servers/redis-package.js";
import { isRunning } from "./processes.js";
import { contentOf, type ProgramSpec, runSupervisor, scratchFolder } from "./program-supervisor.js";

const NGINX: DebianPackage = { name: "nginx", programs: ["usr/sbin/nginx"], probe: "-v" };
const CELERY: DebianPackage = {
  name: "python3-celery",
  // Debian's package needs `six` without depending on it.
  companions: "^python3(-redis|-six|[.0-9]*-minimal)$",
  programs: ["usr/bin/python3"],
  paths: { PYTHONPATH: "usr/lib/python3/dist-packages" },
};
const DOWNLOAD_MS = 600_000;

const run = promisify(execFile);

interface Recipe {
  readonly program: ProgramSpec;
  /** Begins work. Resolves with a check, for after the program's exit, that nothing was lost. */
  load(): Promise<() => unknown>;
}

beforeAll(async () => {
  const failures = await unpack([NGINX, REDIS, CELERY]);
  if (failures.size > 0) throw new Error(`cannot unpack ${[...failures].join("; ")}`);
}, DOWNLOAD_MS);

async function download(port: number, length: number): Promise<() => unknown> {
  const response = await fetch(`http://127.0.0.1:${port}/file`, { headers: { connection: "close" } });
  const received = response.text().then((text) => text.length, String);
  return async () => expect(await received).toBe(length);
}

async function nginx(): Promise<Recipe & ExecutableHealthCheck> {
  const cwd = scratchFolder();
  const port = await freePort();
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path tmp;`);
  writeFileSync(`${cwd}/health`, "ok");
  writeFileSync(`${cwd}/file`, "x".repeat(200_000));
  writeFileSync(
    `${cwd}/nginx.conf`,
    `user root; pid pid; error_log /dev/stderr; events {}
    http { access_log /dev/stdout; ${temporary.join(" ")} server { listen 127.0.0.1:${port}; root .; limit_rate 100k; } }`,
  );
  const args = ["-p", cwd, "-c", "nginx.conf", "-g", "daemon off;"];
  return {
    program: {
      command: `${unpackedPrograms(NGINX)}/nginx`,
      args,
      ready: { port },
      stopSignal: "SIGQUIT",
      stopGroup: false,
    },
    load: () => download(port, 200_000),
    check: async ({ signal }) => (await fetch(`http://127.0.0.1:${port}/health`, { signal })).ok,
  };
}

async function postgres(): Promise<Recipe> {
  const bin = await findPostgres();
  const cwd = scratchFolder(serverFolder());
  initialize(bin, cwd);
  const { uid, gid } = serverUser();
  const user = uid === undefined ? [] : [`--reuid=${uid}`, `--regid=${gid}`, "--clear-groups"];
  const settings = ["listen_addresses=", "lc_messages=C", "fsync=off"].flatMap((setting) => ["-c", setting]);
  const args = [...user, `${bin}/postgres`, "-D", "data", "-k", cwd, ...settings];
  const program = { command: "setpriv", args, cwd, output: "ready to accept", stopSignal: "SIGINT" } as const;
  return {
    program,
    load: async () => {
      const session = spawn(`${bin}/psql`, ["-h", cwd, "-U", "test", "postgres"]);
      onTestFinished(() => void session.kill());
      session.stdin.write("begin; create table orders (); select pg_sleep(100);\n");
      await once(session.stdout, "data");
      return async () => {
        const { output } = await runSupervisor([program]);
        await expect.poll(output).toContain("database system was shut down at");
      };
    },
  };
}

function redisAt(port: number, cwd: string): ProgramSpec {
  const args = ["--bind", "127.0.0.1", "--port", String(port)];
  return { command: `${unpackedPrograms(REDIS)}/redis-server`, args, cwd, output: "Ready to accept" };
}

async function redis(): Promise<Recipe & ExecutableHealthCheck> {
  const cwd = scratchFolder();
  const port = await freePort();
  const client = `${unpackedPrograms(REDIS)}/redis-cli`;
  const server = ["-h", "127.0.0.1", "-p", String(port)];
  const cli = (...args: string[]) => run(client, [...server, ...args]);
  return {
    check: async ({ signal }) => (await run(client, [...server, "ping"], { signal })).stdout !== "",
    program: redisAt(port, cwd),
    load: async () => {
      // It counts until the server closes the connection.
      const counting = cli("-r", "-1", "-i", "0.01", "incr", "orders").catch((error: { stdout: string }) => error);
      await expect.poll(async () => Number((await cli("get", "orders")).stdout)).toBeGreaterThan(2);
      return async () => {
        const confirmed = Number((await counting).stdout.trim().split("\n").at(-1));
        await runSupervisor([redisAt(port, cwd)]);
        expect(Number((await cli("get", "orders")).stdout)).toBeGreaterThanOrEqual(Math.max(confirmed, 3));
      };
    },
  };
}

async function celery(): Promise<Recipe> {
  const cwd = scratchFolder();
  const port = await freePort();
  await runSupervisor([redisAt(port, cwd)]);
  writeFileSync(
    `${cwd}/jobs.py`,
    `import celery, pathlib, time
app = celery.Celery("jobs", broker="redis://127.0.0.1:${port}")
@app.task
def work():
    pathlib.Path("job").write_text("running")
    time.sleep(2)
    pathlib.Path("job").write_text("done")
`,
  );
  const command = `${unpackedPrograms(CELERY)}/python3`;
  const args = ["-m", "celery", "-A", "jobs", "worker", "-l", "info", "-c", "1"];
  return {
    program: { command, args, cwd, output: " ready\\.", stopGroup: false },
    load: async () => {
      const sent = run(command, ["-c", "import jobs; jobs.work.delay()"], { cwd });
      await expect.poll(() => contentOf(`${cwd}/job`)).toBe("running");
      await sent;
      return () => expect(contentOf(`${cwd}/job`)).toBe("done");
    },
  };
}

/** Debian's `sh` stays between npm and the server, and bash replaces itself with the server. */
function npmWithBash(): Promise<Recipe> {
  return npm("/bin/bash");
}

/** A second SIGTERM ends this server at once. */
async function npm(shell = "/bin/sh"): Promise<Recipe> {
  const cwd = scratchFolder();
  const port = await freePort();
  writeFileSync(`${cwd}/package.json`, JSON.stringify({ scripts: { start: "node server.js" } }));
  writeFileSync(
    `${cwd}/server.js`,
    `const server = require("http").createServer((_, response) => {
      response.write("a");
      process.once("SIGTERM", () => setTimeout(() => response.end("b"), 500));
    }).listen(${port}, "127.0.0.1");
    process.once("SIGTERM", () => server.close());`,
  );
  const env = { npm_config_update_notifier: "false", npm_config_script_shell: shell };
  return {
    program: { command: "npm", args: ["run", "start"], cwd, env, ready: { port }, stopGroup: false },
    load: () => download(port, 2),
  };
}

const RUNS = [nginx, postgres, redis, celery, npm, npmWithBash].flatMap((recipe) =>
  (["SIGTERM", "SIGKILL"] as const).map((signal) => [recipe.name, signal, recipe] as const),
);

test.each(RUNS)(
  "%s restarts after a crash, and loses no work at a %s of its supervisor",
  async (_, signal, prepare) => {
    const recipe = await prepare();
    const { child, pids } = await runSupervisor([recipe.program]);
    process.kill(Number(pids[0]), "SIGKILL");
    await expect.poll(() => pids).toHaveLength(2);
    const checkWork = await recipe.load();
    child.kill(signal);
    expect(await once(child, "exit")).toEqual(signal === "SIGTERM" ? [0, null] : [null, signal]);
    await expect.poll(() => pids.filter(isRunning)).toEqual([]);
    await checkWork();
  },
);

test.each([nginx, redis].map((recipe) => [recipe.name, recipe] as const))(
  "%s is replaced when it hangs",
  async (_, prepare) => {
    const { program, check } = await prepare();
    const { command, args, output, ...options } = program;
    const start = executable(command, args, {
      ...options,
      ...(output !== undefined && { ready: { output: new RegExp(output) } }),
      healthCheck: { check, intervalMs: 1_000 },
    });
    await using site = createNode({ path: "site", transport: memoryTransport(), children: [{ id: "server", start }] });
    const reasons: string[] = [];
    site.on("child.exited", ({ exit }) => reasons.push(exit.reason));
    await site.start();
    await site.until("SYNCHRONIZED");
    const pid = Number(site.whichChildren()[0]?.pid);
    process.kill(-pid, "SIGSTOP");

    await expect.poll(() => reasons).toEqual(["healthCheck failed 3 times in a row: no answer within 1000 ms"]);
    expect(isRunning(pid)).toBe(false);
    await site.until("SYNCHRONIZED");
    expect(await check({ signal: new AbortController().signal })).toBe(true);
  },
);

test("redis passes its health check while it answers with an error", async () => {
  const { program, check } = await redis();
  await runSupervisor([{ ...program, args: [...program.args, "--requirepass", "secret"] }]);
  expect(await check({ signal: new AbortController().signal })).toBe(true);
});
