/** Runs `fractal-tree doctor` in the test's process. */
import { vi } from "vitest";
import { doctor } from "../../src/cli/doctor/command.js";
import type { Finding } from "../../src/cli/doctor/finding.js";
import { PATIENCE_MS } from "../support/patience.js";

/** Returns the exit code, and a line for each finding. The caller restores the variables and `console.log`. */
export async function examined(env: Record<string, string>, ...args: readonly string[]): Promise<string> {
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  const printed = vi.spyOn(console, "log").mockReturnValue();
  const code = await doctor(["--tree", "shop", "--json", "--timeout-ms", String(PATIENCE_MS), ...args]);
  const { findings } = JSON.parse(String(printed.mock.lastCall)) as { findings: Finding[] };
  const lines = findings.map(({ check, status, found, cure = "" }) => `${check} ${status} ${found} ${cure}`.trim());
  return [`exit ${code}`, ...lines].join("\n");
}
