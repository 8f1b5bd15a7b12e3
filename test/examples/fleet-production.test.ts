/** The fleet example's set-up for production, on three hub servers with TLS and a leaf server for each site. */
import { type ChildProcess, execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode, type Node } from "fractal-tree";
import { actorKind, type App, linkTasks, operation, startApp, task } from "fractal-tree/app";
import { connectNats } from "fractal-tree/nats";
import { beforeEach, expect, inject, onTestFinished, test } from "vitest";
import { createMachine } from "xstate";
import { TREE } from "../../examples/fleet/contract.js";
import { loadRequired, save } from "../../examples/fleet/files.js";
import { HeadOffice } from "../../examples/fleet/head-office.js";
import { Network, Passwords } from "../../examples/fleet/production/servers.js";
import { startSite } from "../../examples/fleet/site.js";
import { eventually } from "../support/eventually.js";
import { findNatsServer } from "../support/servers/find-nats-server.js";
import { signalChild, spawnServer, untilLogged } from "../support/servers/nats-server.js";
import { needsPosix } from "../support/needs-posix.js";
import { freePort } from "../support/ports.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";
import { requiredProgram } from "../support/required-programs.js";

const HUBS = ["hub1", "hub2", "hub3"];

let folder: string;
let network: Network;
beforeEach(async () => {
  needsPosix("signals");
  folder = mkdtempSync(join(tmpdir(), "fleet-test-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const address = async (): Promise<string> => `127.0.0.1:${await freePort()}`;
  const hubs = [];
  for (const name of HUBS) hubs.push({ name, client: await address(), route: await address(), leaf: await address() });
  network = {
    hubs,
    caFile: join(folder, "ca.pem"),
    certFile: join(folder, "hub.pem"),
    keyFile: join(folder, "hub.key"),
  };
  save(join(folder, "network.json"), network);
});

async function createCertificates(): Promise<void> {
  const openssl = await requiredProgram("openssl");
  const create = (name: string, more = ""): void => {
    const key = `-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ${name}.key`;
    const args = `req -x509 ${key} -subj /CN=${name} -out ${name}.pem ${more}`.trim().split(" ");
    execFileSync(openssl, args, { cwd: folder, stdio: "pipe" });
  };
  create("ca");
  const signed = "-CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE";
  create("hub", `${signed} -addext subjectAltName=DNS:localhost,IP:127.0.0.1`);
}

/** Puts these sites into the registry, and runs the example's program. */
function configure(...ids: string[]): Passwords {
  const sites = Object.fromEntries(ids.map((id) => [id, {}]));
  save(join(folder, "registry.json"), { defaults: { priceCents: 40, firmware: "1.0" }, sites });
  const program = join(inject("programs"), "examples/fleet/production/configure.js");
  execFileSync(process.execPath, [program, folder], { stdio: "pipe" });
  return loadRequired(join(folder, "passwords.json"), Passwords);
}

async function startServer(file: string, ...args: string[]): Promise<ChildProcess> {
  const server = spawnServer(await findNatsServer(), ["-c", join(folder, file), ...args]);
  onTestFinished(() => signalChild(server, "SIGKILL", true));
  await untilLogged(server, "Server is ready");
  return server;
}

async function startHub(name: string) {
  let server = await startServer(`hubs/${name}.conf`);
  return {
    end: (signal: NodeJS.Signals): Promise<void> => signalChild(server, signal, true),
    async start(): Promise<void> {
      server = await startServer(`hubs/${name}.conf`);
    },
  };
}

async function startOffice(pass: string): Promise<HeadOffice> {
  const servers = network.hubs.map(({ client }) => `tls://${client}`);
  const transport = await connectNats({ servers, tree: TREE, user: "hq", pass, tls: { caFile: network.caFile } });
  onTestFinished(() => transport.close());
  const office = new HeadOffice(transport, folder);
  onTestFinished(() => office.stop());
  await office.start();
  return office;
}

async function bootSite(id: string): Promise<{ node: Node; server: ChildProcess }> {
  const port = await freePort();
  const server = await startServer(`sites/${id}.conf`, `--port=${port}`);
  const transport = await connectNats({ servers: `127.0.0.1:${port}`, tree: TREE });
  onTestFinished(() => transport.close());
  const node = await startSite({ id, transport, folder: mkdtempSync(join(folder, id)), install() {} });
  onTestFinished(() => node.stop());
  return { node, server };
}

async function startFleet() {
  await createCertificates();
  const passwords = configure("airport", "harbour");
  const hubs = await Promise.all(HUBS.map(startHub));
  const office = await startOffice(passwords.hq);
  const [airport, harbour] = await Promise.all([bootSite("airport"), bootSite("harbour")]);
  await changePrice(office, 41, ["airport", "harbour"]);
  return { hubs, office, airport, harbour };
}

/** Resolves once these sites have reported the new price. */
async function changePrice(office: HeadOffice, priceCents: number, ids: readonly string[]): Promise<void> {
  office.change(({ defaults }) => {
    defaults.priceCents = priceCents;
  });
  for (const id of ids) await eventually(() => expect(office.stateOf(id)?.applied?.priceCents).toBe(priceCents));
}

test("the fleet works without any one of its hub servers, and no charger restarts", async () => {
  const { hubs, office } = await startFleet();
  const boots = (): Promise<unknown[]> =>
    Promise.all(["airport.left", "harbour.left"].map((charger) => office.node.command(charger, "boot")));
  const before = await boots();
  for (const [index, hub] of hubs.entries()) {
    await hub.end("SIGKILL");
    await changePrice(office, 50 + index, ["airport", "harbour"]);
    await hub.start();
  }
  expect(await boots()).toEqual(before);
});

test("restarting the hub servers cuts off a connected site that was revoked, and the other site goes on", async () => {
  const { hubs, office, harbour } = await startFleet();
  const rejected = untilLogged(harbour.server, "Authorization Violation");
  // The running head office still admits the harbour, so only the servers can cut it off.
  configure("airport");
  for (const [index, hub] of hubs.entries()) {
    await hub.end("SIGTERM");
    await hub.start();
    await changePrice(office, 50 + index, ["airport"]);
  }
  await rejected;
  await changePrice(office, 60, ["airport"]);
  await harbour.node.until("DEGRADED");
  await eventually(() => expect(office.node.child("harbour")?.link).not.toBe("alive"));
  expect(await harbour.node.command("left", "price")).toBeLessThan(60);
  expect(await office.node.command("airport.left", "price")).toBe(60);
});

test("an application as head office exchanges tasks with a site, also after its root has moved", async () => {
  await createCertificates();
  save(join(folder, "network.json"), { ...network, headOffice: "application" });
  const { hq: pass } = configure("airport");
  const violations: string[] = [];
  for (const hub of await Promise.all(HUBS.map((name) => startServer(`hubs/${name}.conf`))))
    hub.stderr?.on("data", (text) => violations.push(...(String(text).match(/.*Violation.*/g) ?? [])));
  await using postgres = await startPostgres(await findPostgres());
  const servers = network.hubs.map(({ client }) => `tls://${client}`);
  const order = actorKind("order", createMachine({}));
  const startReplica = (): Promise<App> =>
    startApp({
      name: "hq",
      storage: postgres.connectionString,
      nats: { servers, user: "hq", pass, tls: { caFile: network.caFile } },
      actors: [order],
      tasks: task("sale", operation<void, string | null>()).handler(({ site }) => site),
      parts: { root: { confine: () => ({ creates: ["sale"], works: ["refund"] }) } },
    });
  await using first = await startReplica();
  await using second = await startReplica();

  const port = await freePort();
  await startServer("sites/airport.conf", `--port=${port}`);
  const transport = await connectNats({ servers: `127.0.0.1:${port}`, tree: "hq" });
  onTestFinished(() => transport.close());
  await using node = createNode({ path: "hq.airport", transport, autonomous: true });
  await using shop = await startApp({ name: "shop", storage: "memory", tasks: { refund: () => "paid" } });
  await node.start();
  linkTasks(shop, node, { up: ["sale"], down: ["refund"] });

  const exchangeTasks = async (): Promise<unknown[]> => {
    const sale = await shop.tasks.create({ type: "sale" });
    const refund = await second.tasks.create({ type: "refund", needs: { site: "hq.airport" } });
    return Promise.all([sale.result, refund.result]);
  };
  expect(await exchangeTasks()).toEqual(["hq.airport", "paid"]);
  for (let id = 0; id < 20; id += 1) await second.actors.of(order).create(`o${id}`);
  await first.stop();
  expect(await exchangeTasks()).toEqual(["hq.airport", "paid"]);
  expect(violations).toEqual([]);
});

test("a site keeps its password until it leaves the registry, and gets a new one if it returns", () => {
  const first = configure("airport", "harbour");
  expect(configure("airport")).toEqual({ ...first, sites: { airport: first.sites["airport"] } });
  expect(existsSync(join(folder, "sites/harbour.conf"))).toBe(false);
  expect(configure("airport", "harbour").sites["harbour"]).not.toBe(first.sites["harbour"]);
});

test("only their owner can read the files with passwords", () => {
  configure("airport");
  for (const file of ["passwords.json", "hubs/hub1.conf", "sites/airport.conf"])
    expect(statSync(join(folder, file)).mode & 0o777, file).toBe(0o600);
});

test("a site's id cannot name a file outside the folder, or another site's subtree", () => {
  for (const id of ["../airport", "airport.left", "*"]) expect(() => configure(id)).toThrow("registry.json is damaged");
});

test("the sample network is valid", () => {
  const sample = join(import.meta.dirname, "../../examples/fleet/production/network.json");
  expect(loadRequired(sample, Network).hubs).toHaveLength(3);
});
