/** Scenarios for the programs that call `startApp`. */
import { randomUUID } from "node:crypto";
import { on } from "node:events";
import { expect } from "vitest";
import { WebSocket } from "ws";
import { eventually } from "../../support/eventually.js";
import type { Deployment, Server } from "./deployment.js";
import { errorsUnderLoad, untilWorking, wrongAnswers } from "./load.js";
import type { Program } from "./program.js";

/** An outage fits on one screen of a replica's log. */
const OUTAGE_LINES_MAX = 25;

interface Replicas {
  readonly command: string;
  /** Does what the program is for, and throws if that fails. */
  readonly use: (replica: Program) => Promise<unknown>;
  /** Checks what the page promises during an outage. */
  readonly inOutage?: (replica: Program) => Promise<unknown>;
  /** Checks two replicas after each recovery. */
  readonly recovered?: (one: Program, other: Program) => Promise<unknown>;
}

/** Takes replicas through an outage, a kill, and SIGTERM at the start, under load and in an outage. */
async function runReplicas(deployment: Deployment, server: Server, replicas: Replicas): Promise<void> {
  const { command, use, inOutage, recovered } = replicas;
  const start = async (): Promise<Program> => {
    const replica = await deployment.start(command);
    await untilWorking(() => use(replica));
    return replica;
  };
  const first = await start();
  const second = await start();
  await deployment.interruptStart(command);

  const loggedBefore = first.stderr.length;
  await errorsUnderLoad(
    () => use(second),
    () => deployment.outage(server, async () => inOutage?.(first)),
  );
  const logged = first.stderr.slice(loggedBefore);
  const lines = logged.split("\n").filter((line) => !line.includes("[node.stalled]")); // a busy machine causes these
  expect(lines.length, logged).toBeLessThanOrEqual(OUTAGE_LINES_MAX);
  await untilWorking(() => Promise.all([use(first), use(second)]));
  await recovered?.(first, second);

  await errorsUnderLoad(
    () => use(second),
    () => first.kill(),
  );
  await untilWorking(() => use(second));
  const third = await start();
  await recovered?.(second, third);

  expect(
    wrongAnswers(
      await errorsUnderLoad(
        () => use(second),
        () => second.stop(),
      ),
    ),
  ).toEqual([]);
  await untilWorking(() => use(third));
  await recovered?.(third, third);

  await server.crash();
  await Promise.all([third.stop(), deployment.interruptConnect(command)]);
}

/** Pays orders. Each order that was reported as paid must stay paid, and get its receipt. */
function customers(deployment: Deployment): Replicas & { readonly recovered: (replica: Program) => Promise<void> } {
  const paid: string[] = [];
  return {
    command: "server.js",
    use: async (replica) => {
      const id = randomUUID();
      await replica.request(`/${id}/tea`, "POST");
      expect(await replica.request(`/${id}/pay`, "POST")).toBe("paid\n");
      paid.push(id);
    },
    recovered: async (replica: Program) => {
      for (const id of paid) expect(await replica.request(`/${id}`)).toBe("paid\n");
      await eventually(() => expect(paid.filter((id) => !deployment.stdout.includes(id))).toEqual([]));
    },
  };
}

export async function shopOnPostgres(deployment: Deployment): Promise<void> {
  await runReplicas(deployment, await deployment.postgres(), customers(deployment));
}

export async function shopOnNats(deployment: Deployment): Promise<void> {
  await deployment.postgres();
  await runReplicas(deployment, await deployment.nats(), customers(deployment));
}

/** A folder has no server and no peer, so the one process is killed and replaced. */
export async function shopOnFolder(deployment: Deployment): Promise<void> {
  deployment.env["STORAGE"] = "file:./data";
  const { command, use, recovered } = customers(deployment);
  await deployment.interruptStart(command);
  for (const end of ["kill", "stop", "stop"] as const) {
    const replica = await deployment.start(command);
    await untilWorking(() => use(replica));
    await recovered(replica);
    expect(
      wrongAnswers(
        await errorsUnderLoad(
          () => use(replica),
          () => replica[end](),
        ),
      ),
    ).toEqual([]);
  }
}

export async function probedServer(deployment: Deployment): Promise<void> {
  deployment.env["DASHBOARD_TOKEN"] = "a-token-for-all-replicas-of-the-shop";
  const use = (replica: Program): Promise<unknown> =>
    Promise.all(["/livez", "/metrics", "/ops"].map((path) => replica.request(path)));
  await runReplicas(deployment, await deployment.postgres(), {
    command: "server.js",
    use: (replica) => replica.request("/livez"),
    inOutage: (replica) => Promise.all([use(replica), expect(replica.request("/readyz")).rejects.toThrow("503")]),
    recovered: async (...replicas) => {
      for (const replica of replicas) await untilWorking(() => replica.request("/readyz"));
      await Promise.all(replicas.map(use));
    },
  });
}

interface ChatMember extends Disposable {
  say(text: string): void;
  /** Waits for a frame that contains the text. */
  receive(text: string): Promise<void>;
}

/** A broadcast may be lost while replicas recover, so a member gives up after this time. */
const VISIT_MS = 20_000;

function connectMember({ port }: Program): ChatMember {
  const socket = new WebSocket(`ws://127.0.0.1:${port}/${randomUUID()}`);
  const frames = on(socket, "message", { close: ["close"], signal: AbortSignal.timeout(VISIT_MS) });
  return {
    say: (text) => socket.send(text),
    receive: async (text) => {
      for (;;) {
        const { done, value } = await frames.next();
        if (done === true) throw new Error(`the socket closed before it received ${text}`);
        if (String(value).includes(text)) return;
      }
    },
    [Symbol.dispose]: () => socket.on("error", () => {}).terminate(),
  };
}

async function talk(from: Program, to: Program = from): Promise<void> {
  using speaker = connectMember(from);
  using listener = connectMember(to);
  await Promise.all([speaker.receive("presence"), listener.receive("presence")]);
  const text = randomUUID();
  speaker.say(text);
  await listener.receive(text);
}

export async function chat(deployment: Deployment): Promise<void> {
  await runReplicas(deployment, await deployment.postgres(), {
    command: "server.mjs",
    use: talk,
    inOutage: talk,
    recovered: (one, other) => untilWorking(() => Promise.all([talk(one, other), talk(other, one)])),
  });
}

/** A module that imports the page's program, as its later examples do, and evaluates the expression for each request. */
function callerOf(expression: string): string {
  return `
    import { createServer } from "node:http";
    import * as page from "./app.js";
    const answer = async () => JSON.stringify(await (${expression}));
    const server = createServer((_, response) => answer().then((text) => response.end(text), () => response.destroy()));
    server.on("connection", (socket) => socket.unref()).listen(Number(process.env.PORT), process.env.HOST).unref();`;
}

export async function taskQueue(deployment: Deployment): Promise<void> {
  deployment.save("caller.ts", callerOf('(await page.app.tasks.create(page.greet, { name: "Bob" })).result'));
  await runReplicas(deployment, await deployment.postgres(), {
    command: "caller.js",
    use: async (replica) => expect(await replica.request("/")).toBe('"hello, Bob"'),
  });
}

export async function nightlyReport(deployment: Deployment): Promise<void> {
  deployment.save("caller.ts", callerOf('page.app.schedules.runNow("nightly-report")'));
  const reports = (): number => deployment.stdout.split("report for").length;
  await runReplicas(deployment, await deployment.postgres(), {
    command: "caller.js",
    use: (replica) => replica.request("/"),
    recovered: async (replica) => {
      const before = reports();
      await untilWorking(async () => {
        await replica.request("/");
        expect(reports()).toBeGreaterThan(before);
      });
    },
  });
}

/** The storage is memory, so there is no server and no peer. */
export async function billing(deployment: Deployment): Promise<void> {
  await deployment.interruptStart("shop.js");
  const shop = await deployment.start("shop.js");
  await shop.printed("500 cents");
  await shop.stop();
}
