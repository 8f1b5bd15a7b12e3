/** `npm run example:fleet`: its story on real leaf servers, its cleanup and its stored files. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode, memoryTransport } from "fractal-tree";
import { beforeEach, describe, expect, inject, onTestFinished, test, vi } from "vitest";
import { Settings } from "../../examples/fleet/contract.js";
import { fileEpochStore, load, save } from "../../examples/fleet/files.js";
import { HeadOffice } from "../../examples/fleet/head-office.js";
import { startSite } from "../../examples/fleet/site.js";
import { findNatsServer } from "../support/servers/find-nats-server.js";
import { needsPosix } from "../support/needs-posix.js";
import { PATIENCE_MS } from "../support/patience.js";

const SETTINGS = { priceCents: 40, firmware: "1.0" };

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "fleet-test-"));
  return () => rmSync(folder, { recursive: true });
});

/** Starts the example in a process group of its own, as a terminal does. */
function start(natsServer: string, flags: readonly string[] = []) {
  needsPosix("signals");
  const env = { ...process.env, TMPDIR: folder, NATS_SERVER: natsServer };
  const child = spawn(process.execPath, [...flags, join(inject("programs"), "examples/fleet/main.js")], {
    env,
    detached: true,
  });
  onTestFinished(() => void child.kill());
  const pid = Number(child.pid);
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text: Buffer) => (output += text.toString()));
  const closed = once(child, "close");
  return {
    pid,
    async printed(text: string): Promise<void> {
      while (!output.includes(text)) await once(child.stdout, "data");
    },
    async ended() {
      const [code] = (await closed) as [number];
      expect(() => process.kill(-pid, 0)).toThrow("ESRCH");
      expect(readdirSync(folder)).toEqual([]);
      return { code, output };
    },
  };
}

describe("the command", () => {
  test("takes three sites through an outage with sales, a price change, a refund, two rollouts and a deploy", async () => {
    const { code, output } = await start(await findNatsServer()).ended();
    expect(code, output).toBe(0);
    expect(output.match(/(?<=^ {2})\S.*/gm)).toEqual([
      "It has booted offline, and sells at 40",
      "Offline: village",
      "It has taken a third order. Booked: nothing",
      "Prices: airport 40, harbour 45, village 40",
      "Prices: airport 40, harbour 45, village 45",
      "Alarms: village.left: cable damaged",
      "Booked: a 400, b 800, c 1200",
      "Refunded: 800 cents for b",
      "Paid orders at the village: 2",
      "Halted at harbour: Error: firmware 2.0 failed its self-test",
      "Firmware: airport 1.0, harbour 1.0, village 1.0",
      "Firmware: airport 2.1, harbour 2.1, village 2.1",
      "Chargers restarted: 0 of 6",
      "Prices: airport 40, harbour 45, village 45",
      "Alarms: village.left: cable damaged",
      "Booked: a 400, b 800, c 1200",
      "Paid orders at the village: 2",
    ]);
  });

  test("leaves nothing behind at Ctrl-C", async () => {
    const example = start(await findNatsServer());
    await example.printed("loses its line");
    process.kill(-example.pid, "SIGINT");
    expect((await example.ended()).code).toBe(130);
  });

  test("reports no error if Ctrl-C ends a site just before the story calls it", async () => {
    const preload = join(inject("programs"), "test/examples/fleet-interrupt.js");
    const { code, output } = await start(await findNatsServer(), ["--import", preload]).ended();
    expect(code, output).toBe(130);
  });

  test("leaves nothing behind at a SIGTERM during its start", async () => {
    const example = start(await findNatsServer());
    await example.printed("Head office is");
    process.kill(example.pid, "SIGTERM");
    expect((await example.ended()).code).toBe(143);
  });

  test("says how to get nats-server", async () => {
    const { code, output } = await start(join(folder, "missing")).ended();
    expect(code).toBe(1);
    expect(output).toContain("apt install nats-server");
  });
});

describe("a stored file", () => {
  test.each(["", "\0\0\0", '{"priceCents": 4', "null", '{"priceCents": "40"}'])("is damaged if it holds %j", (text) => {
    const file = join(folder, "file.json");
    writeFileSync(file, text);
    expect(() => load(file, Settings)).toThrow(`${file} is damaged`);
    expect(() => fileEpochStore(file)).toThrow(`${file} is damaged`);
  });

  test("may have a byte order mark", () => {
    const file = join(folder, "file.json");
    writeFileSync(file, `\uFEFF${JSON.stringify(SETTINGS)}\r\n`);
    expect(load(file, Settings)).toEqual(SETTINGS);
  });

  test("keeps the epoch growing after an interrupted write, with a clock that is behind", async () => {
    const file = join(folder, "epoch.json");
    const first = await fileEpochStore(file).next("hq", Date.now() * 2);
    writeFileSync(`${file}.new`, "1");
    expect(await fileEpochStore(file).next("hq", 0)).toBe(first + 1);
  });
});

describe("head office", () => {
  async function startOffice(transport = memoryTransport()): Promise<HeadOffice> {
    save(join(folder, "registry.json"), { defaults: SETTINGS, sites: { a: {}, b: {} } });
    const office = new HeadOffice(transport, folder);
    onTestFinished(() => office.stop());
    await office.start();
    return office;
  }

  test("repairs a site that has booted with damaged settings", async () => {
    using warn = vi.spyOn(console, "warn").mockReturnValue();
    const transport = memoryTransport();
    const siteFolder = mkdtempSync(join(folder, "a"));
    const file = join(siteFolder, "settings.json");
    writeFileSync(file, "{");
    await using site = await startSite({ id: "a", transport, folder: siteFolder, install() {} });
    await site.until("DEGRADED");
    expect(warn).toHaveBeenCalledWith(expect.stringContaining(`${file} is damaged`));
    expect(await site.command("left", "price")).toBeNull();
    await startOffice(transport);
    await expect.poll(() => site.command("left", "price"), { timeout: PATIENCE_MS }).toBe(40);
    expect(load(file, Settings)).toEqual(SETTINGS);
  });

  test("rejects a site's call to another site", async () => {
    const transport = memoryTransport();
    await startOffice(transport);
    await using site = await startSite({ id: "a", transport, folder: mkdtempSync(join(folder, "a")), install() {} });
    await using other = createNode({ path: "hq.b", transport });
    await other.start();
    await Promise.all([site.until("SYNCHRONIZED"), other.until("SYNCHRONIZED")]);
    await expect(other.call("hq.a.left", "alarm", "false alarm")).rejects.toMatchObject({ code: "FORBIDDEN" });
  });

  test("halts a rollout at an offline canary, and takes the firmware back", async () => {
    const office = await startOffice();
    expect(await office.rollOut("2.1", [["a"], ["b"]], 1)).toEqual(["a: no report within 1 ms"]);
    expect(readFileSync(join(folder, "registry.json"), "utf8")).not.toContain("2.1");
  });
});
