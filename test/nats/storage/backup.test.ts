/** Backups through the library: every engine under load, damaged files, interruptions, tokens and leases. */
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { createHash } from "node:crypto";
import { describe, expect, it, onTestFinished } from "vitest";
import { claimForRestore } from "../../../machines/log/restored-state.js";
import { BEGINNING } from "../../../machines/log/record.js";
import { createNode, elect, type Log, memoryLog, memoryTransport, type Term } from "../../../src/index.js";
import { backupLog } from "../../../src/log/backup/backup.js";
import { verifyBackup } from "../../../src/log/backup/file.js";
import { restoreLog } from "../../../src/log/backup/restore.js";
import { connectNats, jetStreamLog, type JetStreamLogOptions } from "../../../src/nats.js";
import { hosting, locks, stores } from "../../../src/services.js";
import { HostDecisions } from "../../../src/coordination/host/host-decisions.js";
import { scratchFolder } from "../../log/raft/folders.js";
import { foundingMember } from "../../log/raft/founding-member.js";
import { eventually } from "../../support/eventually.js";
import { sample } from "../../support/sample.js";
import { startNatsServer } from "../../support/servers/nats-server.js";

const FROZEN = fileURLToPath(new URL("backup-format-1.backup", import.meta.url));

function scratch(name = "shop.backup"): string {
  const folder = scratchFolder();
  onTestFinished(() => folder[Symbol.dispose]());
  return join(folder.path, name);
}

async function jetStream(options: JetStreamLogOptions = {}): Promise<Log> {
  const server = await startNatsServer({ jetstream: true });
  const transport = await connectNats({ servers: server.url, tree: "shop" });
  onTestFinished(() => transport.close().then(() => server.stop()));
  return jetStreamLog(transport, options);
}

function raft(members: readonly string[]): Log {
  const transport = memoryTransport();
  const logs = members.map((member) =>
    foundingMember({ member, members, transport, dir: scratch(member), silenceMs: 5_000 }),
  );
  onTestFinished(async () => void (await Promise.all(logs.map((log) => log.close()))));
  return logs[0] as Log;
}

const ENGINES = {
  memory: async () => memoryLog(),
  folder: async () => raft(["main"]),
  cluster: async () => raft(["a", "b", "c"]),
  jetstream: () => jetStream(),
};

async function lead<Result>(log: Log, use: (term: Term) => Promise<Result>): Promise<Result> {
  await using election = elect("shop", { log, snapshotEvery: 20 });
  return await use((await election.next()).value as Term);
}

/** Writes a row and a counter in one decision, and returns the decision's token. */
function append(term: Term, value: unknown = "v"): Promise<number> {
  return term.decide((tables, facts) => {
    const [token, count] = [facts.token(), tables.size("rows") + 1];
    const changes = [
      { table: "rows", key: String(token), value },
      { table: "count", key: "", value: count },
    ];
    return { changes, result: token };
  });
}

function contentOf(log: Log): Promise<{ tokens: number[]; count: unknown; token: number; term: number }> {
  return lead(log, (term) =>
    term.decide((tables) => {
      const tokens = Array.from(tables.entries("rows"), ([key]) => Number(key));
      return { result: { tokens, count: tables.get("count", ""), token: term.token, term: term.number } };
    }),
  );
}

async function backupOf(rows: number, value: unknown = "v"): Promise<string> {
  const [log, file] = [memoryLog(), scratch()];
  await lead(log, (term) => Promise.all(Array.from({ length: rows }, () => append(term, value))));
  await backupLog("shop", { log, file });
  return file;
}

const MOVES = [
  ["memory", "jetstream"],
  ["jetstream", "cluster"],
  ["cluster", "folder"],
  ["folder", "memory"],
] as const;

it.each(sample(MOVES, 2))("restores a backup taken under load on %s into %s", async (from, to) => {
  const [source, target, file] = [await ENGINES[from](), await ENGINES[to](), scratch()];
  const acknowledged: number[] = [];
  const { position, before, number } = await lead(source, async (term) => {
    const stop = new AbortController();
    const write = async (): Promise<void> => {
      do acknowledged.push(await append(term, "v".repeat(500)));
      while (!stop.signal.aborted);
    };
    const writers = [write(), write(), write()];
    await eventually(() => expect(acknowledged.length).toBeGreaterThan(400));
    const latest = Math.max(...acknowledged);
    const info = await backupLog("shop", { log: source, file });
    await append(term);
    stop.abort();
    await Promise.all(writers);
    return { ...info, before: latest, number: term.number };
  });
  await restoreLog(file, { log: target });
  const restored = await contentOf(target);
  expect(position.token).toBeGreaterThanOrEqual(before);
  expect(restored.tokens).toEqual(acknowledged.filter((token) => token <= position.token).toSorted((a, b) => a - b));
  expect(restored.count).toBe(restored.tokens.length);
  const later = await contentOf(source);
  expect(restored.token).toBeGreaterThan(later.token);
  expect(restored.term).toBeGreaterThan(Math.max(number, later.term));
  await expect(restoreLog(file, { log: target })).rejects.toMatchObject({ reason: "LOG_NOT_EMPTY" });
});

it("starts above the tokens of a leader whose clock is a day ahead", () => {
  const [createdAtMs, dayMs, hourMs] = [1_700_000_000_000, 86_400_000, 3_600_000];
  const wallMs = createdAtMs + dayMs;
  const position = { index: 9, term: wallMs - 5, token: (wallMs - 5) * 1_000, wallMs };
  const record = claimForRestore(BEGINNING, "r", {
    position,
    createdAtMs,
    nowMs: createdAtMs + hourMs,
    clockSkewMs: 0,
  });
  expect(record.term).toBeGreaterThan(wallMs + hourMs);
  expect(record.token).toBeGreaterThan((wallMs + hourMs) * 1_000);
  expect(record.wallMs).toBe(wallMs);
});

describe("a backup file", () => {
  it("is rejected with any byte changed or cut off, before the log is opened", async () => {
    const file = await backupOf(2);
    const good = readFileSync(file);
    const log = { ...memoryLog(), open: () => expect.unreachable("the log was opened") };
    for (const at of sample([...good.keys()], 50)) {
      for (const bad of [good.subarray(0, at), good.map((byte, place) => (place === at ? byte ^ 1 : byte))]) {
        writeFileSync(file, bad);
        await expect(restoreLog(file, { log })).rejects.toMatchObject({ reason: "BACKUP_DAMAGED" });
      }
    }
  });

  it("names the cause when it is compressed, converted or newer", async () => {
    const file = await backupOf(1);
    const good = readFileSync(file);
    const newer = Buffer.from(good.subarray(0, -32)).fill(2, 15, 16);
    const causes = [
      ["gzip", gzipSync(good)],
      ["as text", Buffer.from(good.toString())],
      ["as text", Buffer.from(`\uFEFF${good.toString()}`, "utf16le")],
      ["as text", Buffer.from(good.toString("latin1").replaceAll("\n", "\r\n"), "latin1")],
      ["as text", Buffer.from(good.toString("latin1").replaceAll("\r\n", "\n"), "latin1")],
      ["checksum", Buffer.concat([good, Buffer.from("\n")])],
      ["format 2", Buffer.concat([newer, createHash("sha256").update(newer).digest()])],
    ] as const;
    for (const [cause, bytes] of causes) {
      writeFileSync(file, bytes);
      await expect(verifyBackup(file)).rejects.toThrow(cause);
    }
  });

  it("is private, replaces no other file, and is not written for an unknown log", async () => {
    const file = await backupOf(1);
    expect(statSync(file).mode & 0o077).toBe(0);
    await expect(backupLog("shop", { log: memoryLog(), file })).rejects.toMatchObject({ reason: "BACKUP_EXISTS" });
    await expect(backupLog("shpo", { log: memoryLog(), file: `${file}2` })).rejects.toMatchObject({
      reason: "UNKNOWN_LOG",
    });
    expect(existsSync(`${file}2`)).toBe(false);
  });

  it("of format 1 still restores", async () => {
    const log = memoryLog();
    expect(await restoreLog(FROZEN, { log })).toMatchObject({ format: 1, log: "shop" });
    await using shop = createNode({ path: "shop", transport: memoryTransport(), ...hosting(log) });
    await shop.start();
    expect((await stores(shop).get("order/1"))?.value).toEqual({
      item: "Käse",
      at: new Date(0),
      raw: Uint8Array.of(1, 2),
    });
  });
});

describe("a restore", () => {
  it("shows no rows and starts no root after an interruption, and completes when it is repeated", async () => {
    const [file, log, stop] = [await backupOf(100, "v".repeat(50_000)), memoryLog(), new AbortController()];
    const onProgress = ({ phase, bytes }: { phase: string; bytes: number }): void => {
      if (phase === "writing" && bytes > 1_000_000) stop.abort(new Error("interrupted"));
    };
    await expect(restoreLog(file, { log, signal: stop.signal, onProgress })).rejects.toThrow("interrupted");
    await expect(backupLog("shop", { log, file: scratch() })).rejects.toMatchObject({ reason: "RESTORE_INCOMPLETE" });
    expect(await contentOf(log)).toMatchObject({ count: undefined, tokens: [] });
    await using shop = createNode({ path: "shop", transport: memoryTransport(), ...hosting(log) });
    await expect(shop.start()).rejects.toThrow("a restore into it has not finished");
    await shop.ended;
    await restoreLog(file, { log });
    expect(await contentOf(log)).toMatchObject({ count: 100, tokens: { length: 100 } });
  });

  it("repeats records that the engine loses", async () => {
    const [file, log] = [await backupOf(10, "v".repeat(50_000)), memoryLog()];
    let appends = 0;
    const open: Log["open"] = (name, reader) => {
      const opened = log.open(name, reader);
      const deliver = opened.append.bind(opened);
      return Object.assign(opened, { append: (bytes: Uint8Array) => (++appends === 5 ? undefined : deliver(bytes)) });
    };
    await restoreLog(file, { log: { ...log, open } });
    expect(await contentOf(log)).toMatchObject({ count: 10 });
  });

  it("writes nothing into a log that has a leader, or is too small", async () => {
    const [file, log] = [await backupOf(10, "v".repeat(50_000)), memoryLog()];
    await expect(restoreLog(file, { log: { ...log, recordBytesMax: 10_000 } })).rejects.toThrow(/10000/);
    await lead(log, () => expect(restoreLog(file, { log })).rejects.toThrow("has a leader"));
    const small = await jetStream({ streamBytesMax: 1_000_000 });
    await expect(restoreLog(file, { log: small })).rejects.toMatchObject({ reason: "LOG_TOO_SMALL" });
  });

  it("lets no client renew a restored lease, and frees its locks after a whole lease", async () => {
    const [source, target, file, leaseMs] = [memoryLog(), memoryLog(), scratch(), 3_000];
    const transport = memoryTransport();
    await using old = createNode({ path: "shop", transport, ...hosting(source, { leaseMs }) });
    await using waiter = createNode({ path: "shop.waiter", transport });
    await Promise.all([old.start(), waiter.start()]);
    const held = await locks(old).acquire("stock");
    const waiting = locks(waiter).acquire("stock");
    await eventually(async () => expect(JSON.stringify(await locks(old).describe("stock"))).toContain("shop.waiter"));
    await backupLog("shop", { log: source, file });
    await held.release();
    await using latest = await waiting;
    await restoreLog(file, { log: target });

    const renewals = await lead(target, async (term) => {
      const names = await term.decide((tables) => ({
        result: Array.from(tables.entries("$leases"), ([name]) => name),
      }));
      const renew = (lease: string, caller: string | null) =>
        term.decide(
          new HostDecisions([]).renew({ lease, told: 0, seen: [0, 0], wantedMs: 0, attachedBytesMax: 0 }, caller),
        );
      return Promise.all(names.flatMap((lease) => ["shop", "shop.waiter", null].map((caller) => renew(lease, caller))));
    });
    expect(renewals.map(({ status }) => status)).toEqual(Array.from({ length: 6 }, () => "gone"));

    const startMs = performance.now();
    await using shop = createNode({ path: "shop", transport: memoryTransport(), ...hosting(target) });
    await shop.start();
    await using next = await locks(shop).acquire("stock");
    expect(performance.now() - startMs).toBeGreaterThanOrEqual(leaseMs);
    expect(next.token).toBeGreaterThan(latest.token);
  });
});
