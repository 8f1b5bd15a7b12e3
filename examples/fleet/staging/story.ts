/** Sets the fleet up, and takes it through an outage with sales, a price change, a refund, a rollout and a deploy. */
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connectNats } from "fractal-tree/nats";
import { type Settings, TREE } from "../contract.js";
import { save } from "../files.js";
import { HeadOffice } from "../head-office.js";
import { hubConfig, leafConfig } from "../nats-config.js";
import { startServer } from "./processes.js";
import { boot, type SiteComputer } from "./site-computer.js";
import { openUplink, type Uplink } from "./uplink.js";

const SITES = ["airport", "harbour", "village"];

export async function play(folder: string): Promise<void> {
  const officePassword = randomUUID();
  const passwords = new Map(SITES.map((id) => [id, randomUUID()]));
  const hub = await startServer(folder, hubConfig(officePassword, passwords));
  const sites = Object.fromEntries(SITES.map((id) => [id, {}]));
  save(join(folder, "registry.json"), { defaults: { priceCents: 40, firmware: "1.0" }, sites });

  const transport = await connectNats({ servers: hub.address, tree: TREE, user: "hq", pass: officePassword });
  const office = new HeadOffice(transport, folder);
  await office.start();
  await office.node.until("DEGRADED");
  console.log(`Head office is ${office.node.state}. Offline: ${offline(office)}`);

  const uplink = await openUplink(hub.leafPort);
  const bootSite = (id: string, hubAddress = `127.0.0.1:${hub.leafPort}`): Promise<SiteComputer> =>
    boot(id, join(folder, id), leafConfig(id, passwords.get(id) ?? "", hubAddress));
  const [village] = await Promise.all([bootSite("village", uplink.address), bootSite("airport"), bootSite("harbour")]);
  await untilComplete(office);
  console.log(`The sites have joined through their own servers. Prices: ${applied(office, "priceCents")}`);

  await outage(office, village, uplink);
  await accounts(office);
  await rollouts(office);
  await deploy(office, () => new HeadOffice(transport, folder));
  await transport.close();
}

async function outage(office: HeadOffice, village: SiteComputer, uplink: Uplink): Promise<void> {
  console.log("\nThe village loses its line, takes two orders, and loses its power.");
  uplink.cut();
  await village.sell({ order: "a", cents: 400 });
  await village.sell({ order: "b", cents: 800 });
  const rebooted = await village.powerCycle();
  await until("the stored price", async () => (await rebooted.atCharger("price")) !== null);
  console.log(`  It has booted offline, and sells at ${String(await rebooted.atCharger("price"))}`);
  await rebooted.sell({ order: "c", cents: 1_200 });
  await rebooted.atCharger("alarm", "cable damaged");
  await until("head office to miss the village", () => offline(office) === "village");
  console.log(`  Offline: ${offline(office)}`);
  console.log(`  It has taken a third order. Booked: ${await booked(office)}`);

  console.log("\nThe price rises to 45 everywhere but at the airport.");
  office.change(({ defaults, sites }) => {
    sites["airport"] = { priceCents: defaults.priceCents };
    defaults.priceCents = 45;
  });
  await until("the harbour's price", () => office.stateOf("harbour")?.applied?.priceCents === 45);
  console.log(`  Prices: ${applied(office, "priceCents")}`);

  console.log("\nThe village's line is repaired.");
  uplink.repair();
  await until("the village's price", () => office.stateOf("village")?.applied?.priceCents === 45);
  console.log(`  Prices: ${applied(office, "priceCents")}`);
  console.log(`  Alarms: ${office.alarms().join(", ")}`);
}

async function accounts(office: HeadOffice): Promise<void> {
  console.log("\nHead office books the village's sales, refunds one, and has the rest counted.");
  await until("three bookings", async () => (await office.books.salesOf("village")).length >= 3);
  console.log(`  Booked: ${await booked(office)}`);
  console.log(`  Refunded: ${await office.books.refund("village", { order: "b", cents: 800 })}`);
  console.log(`  Paid orders at the village: ${await office.books.audit("village")}`);
}

async function rollouts(office: HeadOffice): Promise<void> {
  for (const firmware of ["2.0", "2.1"]) {
    console.log(`\nFirmware ${firmware} is rolled out, with the harbour as the canary.`);
    const failures = await office.rollOut(firmware, [["harbour"], ["airport", "village"]]);
    for (const failure of failures) console.log(`  Halted at ${failure}`);
    console.log(`  Firmware: ${applied(office, "firmware")}`);
  }
}

async function deploy(old: HeadOffice, create: () => HeadOffice): Promise<void> {
  console.log("\nHead office is redeployed.");
  const before = await chargerBoots(old);
  await old.stop();
  const office = create();
  await office.start();
  await untilComplete(office);
  const after = await chargerBoots(office);
  console.log(`  Chargers restarted: ${after.filter((id) => !before.includes(id)).length} of ${after.length}`);
  console.log(`  Prices: ${applied(office, "priceCents")}`);
  console.log(`  Alarms: ${office.alarms().join(", ")}`);
  console.log(`  Booked: ${await booked(office)}`);
  console.log(`  Paid orders at the village: ${await office.books.audit("village")}`);
  await office.stop();
}

function chargerBoots({ node }: HeadOffice): Promise<unknown[]> {
  const chargers = SITES.flatMap((id) => [`${id}.left`, `${id}.right`]);
  return Promise.all(chargers.map((charger) => node.command(charger, "boot")));
}

async function booked({ books }: HeadOffice): Promise<string> {
  const sales = (await books.salesOf("village")).map(({ order, cents }) => `${order} ${cents}`);
  return sales.toSorted().join(", ") || "nothing";
}

function applied(office: HeadOffice, setting: keyof Settings): string {
  return SITES.map((id) => `${id} ${office.stateOf(id)?.applied?.[setting]}`).join(", ");
}

function offline({ node }: HeadOffice): string {
  return SITES.filter((id) => node.child(id)?.link !== "alive").join(", ");
}

function untilComplete(office: HeadOffice): Promise<void> {
  return until(
    "all sites",
    () => office.node.state === "SYNCHRONIZED" && SITES.every((id) => office.stateOf(id)?.applied),
  );
}

async function until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  const deadlineMs = performance.now() + 60_000;
  while (!(await holds())) {
    if (performance.now() > deadlineMs) throw new Error(`Waited a minute for ${what}`);
    await sleep(50);
  }
}
