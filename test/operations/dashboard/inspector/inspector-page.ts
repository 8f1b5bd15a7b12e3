/** What stands in for Stately's page in the inspector's frame: Stately's own receiver, which keeps all that it gets. */
import { once } from "node:events";
import type { Readable } from "node:stream";
import { build } from "esbuild";
import type { Page } from "playwright-core";
import { onTestFinished } from "vitest";
import type { InspectionEvent } from "../../../../src/operations/dashboard/inspector/actors.js";
import { listen, type Listening } from "../../../../src/operations/dashboard/listen.js";
import { type RunningCli, startCli } from "../../../cli/run-cli.js";

const contents = `import { createBrowserReceiver } from "@statelyai/inspect";
window.received = [];
createBrowserReceiver().subscribe((event) => received.push(event));`;

export async function serveReceiver(): Promise<Listening> {
  const stdin = { contents, resolveDir: import.meta.dirname };
  const { outputFiles } = await build({ stdin, bundle: true, write: false });
  return await listen((_, response) => response.end(`<!doctype html><script>${outputFiles[0]?.text}</script>`));
}

export async function receivedBy(page: Page): Promise<readonly InspectionEvent[]> {
  return (await page.frames()[1]?.evaluate<InspectionEvent[]>("received")) ?? [];
}

/** Starts `fractal-tree inspect`, and resolves once it listens. */
export async function startInspectCommand(
  args: readonly string[],
): Promise<{ readonly cli: RunningCli; readonly url: string }> {
  const cli = startCli(["inspect", "--timeout-ms", "120000", "--json", ...args]);
  onTestFinished(() => void cli.child.kill("SIGKILL"));
  const { url } = JSON.parse(String(await once(cli.child.stdout as Readable, "data"))) as { url: string };
  return { cli, url };
}
