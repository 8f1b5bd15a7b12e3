/** Starts `upgrade-process.mjs` on a release, for the length of one test. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { onTestFinished } from "vitest";
import { modulesOf } from "./releases.js";

export interface UpgradeProcess {
  /** Runs an action of the program. Rejects with the action's error, or when the process exits. */
  ask(action: string, argument?: unknown): Promise<unknown>;
  /** Stops what the actions have started, and then the process. */
  stop(): Promise<void>;
  kill(): Promise<void>;
  /** The log's warnings and errors, and the process's warnings. */
  readonly warnings: readonly string[];
}

interface Message {
  readonly id?: number;
  readonly value?: unknown;
  readonly error?: { readonly code: string; readonly message: string };
  readonly warning?: string;
}

export async function startProcess(release: string): Promise<UpgradeProcess> {
  const args = [JSON.stringify(await modulesOf(release))];
  const child = fork(new URL("upgrade-process.mjs", import.meta.url), args, { execArgv: [] });
  const exited = once(child, "exit");
  const warnings: string[] = [];
  const answers = new Map<number | undefined, (answer: Message) => void>();
  child.on("message", (message: Message) => {
    if (message.warning === undefined) answers.get(message.id)?.(message);
    else warnings.push(message.warning);
  });

  async function answerTo(id: number): Promise<unknown> {
    const answer = new Promise<Message>((resolve) => answers.set(id, resolve));
    const exit = exited.then((): Message => ({ error: { code: "EXITED", message: warnings.join("\n") } }));
    const { value, error } = await Promise.race([answer, exit]);
    if (error !== undefined) throw Object.assign(new Error(error.message), error);
    return value;
  }
  function ask(action: string, argument?: unknown): Promise<unknown> {
    child.send({ id: answers.size, action, argument });
    return answerTo(answers.size);
  }
  async function kill(): Promise<void> {
    child.kill("SIGKILL");
    await exited;
  }

  onTestFinished(kill);
  await answerTo(0);
  return { ask, kill, warnings, stop: () => ask("stop").then(kill) };
}
