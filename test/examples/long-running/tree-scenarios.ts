/** Scenarios for the programs that create their own nodes. */
import { execFileSync } from "node:child_process";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createClient } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { tasks } from "fractal-tree/services";
import { expect } from "vitest";
import { freePort } from "../../support/ports.js";
import { isRunning } from "../../processes/processes.js";
import type { Deployment } from "./deployment.js";
import { errorsUnderLoad, untilWorking, wrongAnswers } from "./load.js";
import type { Program } from "./program.js";

const readExample = (file: string): string =>
  readFileSync(join(import.meta.dirname, "../../../examples", file), "utf8");

/** The reader's member of the root's pool, which answers with its name. */
const REPLICA = `import { createNode, memberPath, stopOnSignals } from "fractal-tree";
  import { transport } from "./connect.js";
  const replica = createNode({ path: memberPath("shop.orders"), transport, commands: { reserve: () => process.argv[2] } });
  stopOnSignals(replica);
  await replica.start();
  await replica.until("SYNCHRONIZED");
  await replica.ended;
  await transport.close();`;

export async function poolAndWorker(deployment: Deployment): Promise<void> {
  for (const file of ["connect.ts", "root.ts", "worker.ts"]) {
    deployment.save(file, readExample(`job-queue/${file}`));
  }
  deployment.save("replica.ts", REPLICA);
  const nats = await deployment.nats();
  // Without a root, the replica and the worker stay in their top-level waits.
  for (const command of ["replica.js", "worker.js", "root.js"]) await deployment.interruptStart(command);
  let root = await deployment.start("root.js");
  let worker = await deployment.start("worker.js");
  const blue = await deployment.start("replica.js blue");
  const green = await deployment.start("replica.js green");

  const transport = await connectNats({ servers: nats.url, tree: "acme", waitOnFirstConnect: true });
  deployment.test.onTestFinished(() => transport.close());
  await using client = createClient({ root: "shop", name: "test", transport });
  const reserve = (): Promise<string> => client.call<string>("shop.orders", "reserve");
  const queued: number[] = [];
  let lastOrder = 0;
  const enqueue = async (): Promise<void> => {
    const order = ++lastOrder;
    await tasks(client).create({ type: "sendReceipt", input: { order } });
    queued.push(order);
  };
  const expectService = async (...names: readonly string[]): Promise<void> => {
    for (const name of names) await untilWorking(async () => expect(await reserve()).toContain(name));
    await untilWorking(enqueue);
    for (const order of queued) await untilWorking(async () => expect(deployment.stdout).toContain(`order ${order}\n`));
  };
  await expectService("blue", "green");

  await errorsUnderLoad(
    () => Promise.all([reserve(), enqueue()]),
    () => deployment.outage(nats),
  );
  await expectService("blue", "green");

  await Promise.all([root.kill(), blue.kill()]);
  root = await deployment.start("root.js");
  const red = await deployment.start("replica.js red");
  await expectService("green", "red");

  expect(await errorsUnderLoad(reserve, () => green.stop())).toEqual([]);
  expect(await errorsUnderLoad(enqueue, () => worker.stop())).toEqual([]);
  await enqueue(); // This task has no worker until the root has restarted.
  await root.stop();
  root = await deployment.start("root.js");
  worker = await deployment.start("worker.js");
  await expectService("red");
  await errorsUnderLoad(enqueue, async () => {
    await root.stop();
    root = await deployment.start("root.js");
  });
  await expectService("red");

  await client.stop();
  await nats.crash();
  await Promise.all([root.stop(), worker.stop(), red.stop()]);
}

export async function embeddedServices(deployment: Deployment): Promise<void> {
  const nats = await deployment.nats();
  for (const command of ["orders.mjs", "shop.mjs"]) await deployment.interruptStart(command);
  const services = { shop: await deployment.start("shop.mjs"), orders: await deployment.start("orders.mjs") };
  const probe = (path: string): Promise<unknown> =>
    Promise.all(Object.values(services).map((each) => each.request(path)));
  const place = async (): Promise<void> => expect(await services.shop.request("/")).toMatch(/^{"order":\d+}$/);
  const expectService = (): Promise<void> => untilWorking(() => probe("/readyz").then(place));
  await expectService();

  await errorsUnderLoad(place, () => deployment.outage(nats, () => probe("/livez")));
  await expectService();

  for (const name of ["orders", "shop"] as const) {
    await errorsUnderLoad(place, () => services[name].kill());
    // The survivor declares its peer dead before the peer returns.
    const survivor = name === "shop" ? services.orders : services.shop;
    await untilWorking(() => expect(survivor.request("/readyz")).rejects.toThrow("503"));
    services[name] = await deployment.start(`${name}.mjs`);
    await expectService();

    const service = services[name];
    expect(
      wrongAnswers(
        await errorsUnderLoad(
          () => service.request("/"),
          () => service.stop(),
        ),
      ),
    ).toEqual([]);
    services[name] = await deployment.start(`${name}.mjs`);
    await expectService();
  }

  await nats.crash();
  await Promise.all([services.shop.stop(), services.orders.stop(), deployment.interruptConnect("shop.mjs")]);
}

/** Waits for a child process whose command line ends with the file, other than `previous`, and returns its id. */
async function childOf({ child }: Program, file: string, previous?: number): Promise<number> {
  let pid = 0;
  await untilWorking(async () => {
    const table = execFileSync("ps", ["-Aww", "-o", "ppid=,pid=,args="], { encoding: "utf8" });
    pid = Number(new RegExp(`^ *${child.pid} +(\\d+) .*${file}$`, "m").exec(table)?.[1]);
    expect(pid).toBeGreaterThan(0);
    expect(pid).not.toBe(previous);
  });
  return pid;
}

/** A supervisor has no server, and its peer is its child. The child restarts, and never outlives the supervisor. */
async function runSupervisor(
  deployment: Deployment,
  command: string,
  file: string,
  use?: () => Promise<unknown>,
): Promise<void> {
  await deployment.interruptStart(command);
  for (const end of ["stop", "kill"] as const) {
    const supervisor = await deployment.start(command);
    const first = await childOf(supervisor, file);
    await use?.();
    process.kill(first, "SIGKILL");
    const second = await childOf(supervisor, file, first);
    await use?.();
    await supervisor[end]();
    await untilWorking(async () => expect(isRunning(second)).toBe(false));
  }
}

export async function supervisedChildren(deployment: Deployment): Promise<void> {
  // The page prints one program for threads and processes.
  copyFileSync(join(deployment.folder, "mailer.js"), join(deployment.folder, "search.js"));
  await runSupervisor(deployment, "shop.js", "mailer.js");
}

export async function supervisedPrices(deployment: Deployment): Promise<void> {
  await runSupervisor(deployment, "tree.js", "prices-process.js");
}

/** Only the compiled child's name differs from the page. */
export async function marketData(deployment: Deployment): Promise<void> {
  const code = readFileSync(join(deployment.folder, "main.js"), "utf8");
  deployment.save("main.ts", code.replace("beta.ts", "beta.js"));
  await runSupervisor(deployment, "main.js", "beta.js");

  const nats = await deployment.nats();
  await deployment.interruptStart("main.js");
  const main = await deployment.start("main.js");
  await main.printed("beta [ 'BTC' ]");
  await deployment.outage(nats);
  const plan = await deployment.start("plan.js");
  await plan.exited();
  expect(plan.stdout).toBe("97\n");
  await main.printed("alpha [ 'ETH' ]");
  await nats.crash();
  await main.stop();
}

/** Only the port and the compiled child's name differ from the page. */
export async function parentOverNats(deployment: Deployment): Promise<void> {
  const nats = await deployment.nats();
  for (const file of ["parent", "child"]) {
    const code = readFileSync(join(deployment.folder, `${file}.mjs`), "utf8");
    deployment.save(`${file}.mts`, code.replace("127.0.0.1:4222", nats.url).replace("child.mts", "child.mjs"));
  }
  await deployment.interruptStart("parent.mjs");
  const parent = await deployment.start("parent.mjs");
  await parent.printed("COORD_STATUS ft-machine@1.send");
  await deployment.outage(nats);

  const first = await childOf(parent, "child.mjs");
  parent.stdout = "";
  process.kill(first, "SIGKILL");
  const second = await childOf(parent, "child.mjs", first);
  await parent.printed("child pump ready");
  parent.stdout = "";
  await parent.printed("COORD_STATUS ft-machine@1.send");
  await parent.stop();
  expect(isRunning(second)).toBe(false);
}

/** Only the port differs from the page. The reader's own server is played by Node.js, so that the tests need no Python. */
export async function supervisedExecutable(deployment: Deployment): Promise<void> {
  const { folder } = deployment;
  const port = String(await freePort());
  deployment.save("pdf.ts", readExample("executable/pdf.ts").replaceAll("8001", port));
  const server = 'http.createServer((_, response) => response.end()).listen(process.env.PORT, "127.0.0.1")';
  const script = `#!/bin/sh\nexec "${process.execPath}" -e '${server}' -- "$@"\n`;
  writeFileSync(join(folder, "python3"), script, { mode: 0o755 });
  await runSupervisor(deployment, "pdf.js", "server.py", () => untilWorking(() => fetch(`http://127.0.0.1:${port}`)));
}
