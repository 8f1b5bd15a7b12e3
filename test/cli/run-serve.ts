/** `fractal-tree serve` as a process, until the end of the test. */
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { onTestFinished } from "vitest";
import { startCli } from "./run-cli.js";

export async function startServe(env: NodeJS.ProcessEnv) {
  const { child, ended } = startCli(["serve"], { env: { FRACTAL_TREE_HTTP_PORT: "0", ...env } });
  onTestFinished(() => void child.kill("SIGKILL"));
  const lines = createInterface({ input: child.stdout as Readable })[Symbol.asyncIterator]();
  /** The next line with this event. */
  const logged = async (event: string): Promise<Record<string, string>> => {
    for (let line = await lines.next(); line.done !== true; line = await lines.next()) {
      const fields = JSON.parse(line.value) as Record<string, string>;
      if (fields["event"] === event) return fields;
    }
    throw new Error(`it ended without ${event}: ${(await ended).stderr}`);
  };
  const { url } = await logged("serve.listening");
  const get = async (path: string): Promise<string> => {
    const response = await fetch(`${url}${path}`, { headers: { connection: "close" } });
    return `${response.status} ${await response.text()}`;
  };
  return { child, ended, logged, get, url };
}
