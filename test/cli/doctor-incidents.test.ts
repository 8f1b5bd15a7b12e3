/** `doctor` reports what has gone wrong lately, although every node runs now. */
import { expect, onTestFinished, test, vi } from "vitest";
import { createMachine } from "xstate";
import { liveKind, startApp } from "../../src/app.js";
import { doctor } from "../../src/cli/doctor/command.js";
import type { Finding } from "../../src/cli/doctor/finding.js";
import { machineAt, sendToNode } from "../../src/index.js";
import { nodeOperations } from "../../src/inspection/operating/node-operations.js";
import { PATIENCE_MS } from "../support/patience.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

function fail(): never {
  throw new Error("bad frame");
}

test("it shows a machine's single crash, a live actor that was given up, and dropped events", async () => {
  await using postgres = await startPostgres(await findPostgres());
  const storage = postgres.connectionString;
  const machine = createMachine({
    on: { frame: { actions: fail }, tell: { actions: sendToNode("shop.nowhere", { type: "ping" }) } },
  });
  await using app = await startApp({ name: "shop", storage, logger: "silent", children: [{ id: "till", machine }] });
  const till = machineAt(app.node, `${app.node.path}.till`);
  await till.send({ type: "tell" });
  await expect
    .poll(() => app.node.call("shop", nodeOperations.incidents, {}))
    .toContainEqual(expect.objectContaining({ kind: "drop" }));
  await expect(till.send({ type: "frame" })).rejects.toThrow("bad frame");
  const socket = await app.live.of(liveKind("socket", machine)).start("conn-1", undefined);
  await expect(socket.send({ type: "frame" })).rejects.toThrow("bad frame");

  const printed = vi.spyOn(console, "log").mockReturnValue();
  onTestFinished(() => printed.mockRestore());
  const found = async (): Promise<readonly string[]> => {
    await doctor(["--storage", storage, "--timeout-ms", String(PATIENCE_MS), "--json"]);
    const { findings } = JSON.parse(String(printed.mock.lastCall)) as { findings: Finding[] };
    return findings.filter(({ check, status }) => check === "tree" && status === "warn").map((each) => each.found);
  };
  await expect
    .poll(found)
    .toEqual([
      'The live actor socket "conn-1" has crashed and is given up: bad frame',
      expect.stringMatching(/^The machine .*till has crashed: bad frame/),
      expect.stringMatching(/^Events were dropped.*ping for shop\.nowhere/),
    ]);
});
