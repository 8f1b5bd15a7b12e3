/** Replicas behind a load balancer: each request goes to any of them, and one that got no answer is repeated with the same key. */
import { type ChildProcess, fork } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { sleep, verdict, within } from "./kit.js";

type Answer = { ticket?: number; value?: unknown; error?: string; isReady?: boolean };

export const digest = (text: string): string => createHash("sha256").update(text).digest("hex").slice(0, 12);

export function fleet(options: { storage: string; nats?: string }) {
  const [started, serving]: ChildProcess[][] = [[], []];
  const waiting = new Map<number, { replica: ChildProcess; settle: (answer: Answer) => void }>();
  const errors: Record<string, number> = {};
  let tickets = 0;
  process.prependListener("exit", () => started.forEach((replica) => replica.kill("SIGKILL")));

  async function start(): Promise<ChildProcess> {
    const program = fileURLToPath(new URL("./replica.mjs", import.meta.url));
    const replica = fork(program, [JSON.stringify(options)], {
      execArgv: [],
      stdio: ["ignore", "ignore", "pipe", "ipc"],
    });
    let [complaints, isReady] = ["", false];
    started.push(replica);
    replica.stderr?.on("data", (bytes) => (complaints = (complaints + bytes).slice(-20_000)));
    replica.on("error", () => {});
    replica.on("message", (answer: Answer) => waiting.get(answer.ticket ?? 0)?.settle(answer));
    replica.on("exit", async () => {
      for (const each of waiting.values()) if (each.replica === replica) each.settle({ error: "no answer" });
      if (isReady && !serving.includes(replica)) return;
      await sleep(200);
      verdict(false, { "a replica ended by itself": /^\w*Error.*/m.exec(complaints)?.[0] ?? complaints.slice(-300) });
    });
    if ((await within(60_000, once(replica, "message"))) === "late") verdict(false, "a replica did not start");
    isReady = true;
    serving.push(replica);
    return replica;
  }

  async function end(replica: ChildProcess, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    serving.splice(serving.indexOf(replica), 1);
    replica.kill(signal);
    const exit = await within(45_000, once(replica, "exit"));
    if (signal === "SIGTERM" && exit[0] !== 0)
      verdict(false, { "a replica did not end cleanly after app.stop()": exit });
  }

  async function ask<Value>(name: string, ...values: unknown[]): Promise<Value> {
    for (const endMs = Date.now() + 90_000; Date.now() < endMs; await sleep(100)) {
      const ticket = ++tickets;
      const replica = serving[Math.floor(Math.random() * serving.length)] as ChildProcess;
      const answered = new Promise<Answer>((settle) => waiting.set(ticket, { replica, settle }));
      replica.send({ ticket, name, values }, () => {});
      const answer = await within(endMs - Date.now(), answered);
      waiting.delete(ticket);
      if (answer === "late") break;
      if (answer.error === undefined) return answer.value as Value;
      errors[answer.error] = (errors[answer.error] ?? 0) + 1;
    }
    return verdict(false, { neverAnswered: name, errors });
  }

  /** Eight customers, each of whom adds an entry to a ledger and enqueues a task, again and again. What was confirmed is never repeated. */
  async function traffic(textOf = (number: number) => `entry ${number}`, pauseMs = 100) {
    const customers = Array.from({ length: 8 }, (_, at) => ({ id: `customer-${at}`, confirmed: [] as string[] }));
    let [count, isOver, wrongAnswers] = [0, false, 0];
    await Promise.all(customers.map(({ id }) => ask("open", id)));
    const running = customers.map(async ({ id, confirmed }) => {
      for (; !isOver; await sleep(pauseMs)) {
        const number = count++;
        const text = textOf(number);
        const [answer] = await Promise.all([ask("add", id, number, text), ask("enqueue", number)]);
        if (answer !== digest(text)) wrongAnswers++;
        confirmed.push(`${number}:${digest(text)}`);
      }
    });
    return {
      /** Resolves when every customer has been served a few more times. */
      async flows(times = 3): Promise<void> {
        const goals = customers.map(({ confirmed }) => confirmed.length + times);
        while (customers.some(({ confirmed }, at) => confirmed.length < (goals[at] as number))) await sleep(25);
      },
      async audit(): Promise<never> {
        isOver = true;
        await Promise.all(running);
        const stored = await Promise.all(customers.map(({ id }) => ask<string[]>("entries", id)));
        const wrongLedgers = customers.filter(({ confirmed }, at) => String(confirmed) !== String(stored[at])).length;
        const results = await Promise.all(Array.from({ length: count }, (_, number) => ask("result", number)));
        const tasksDone = results.filter((result, number) => result === 2 * number).length;
        const saw = { sent: count, applied: stored.flat().length, wrongLedgers, wrongAnswers, tasksDone, errors };
        return verdict(wrongLedgers === 0 && wrongAnswers === 0 && tasksDone === count, saw);
      },
    };
  }

  return { serving, start, end, traffic };
}
