/** Every actor is a process of its own, over a nats-server with JetStream. */
import { Forks } from "../forking.js";
import { DEMO_TREE, type NatsServer } from "../nats-server.js";
import type { Part } from "./actor-process.js";
import type { Task } from "./actors.js";
import type { Stage, StageOptions } from "./stage.js";

export function processStage({ url, tell }: StageOptions, server: NatsServer): Stage {
  const forks = new Forks();
  const start = (name: string, task: Task | null): void => {
    const part: Part = { name, task, servers: server.url, tree: DEMO_TREE, url };
    forks.start(name, "agreement/actor-process.js", [JSON.stringify(part)]).on("message", tell);
  };
  return {
    description: `in a process each, over nats-server (process ${server.pid})`,
    broken: forks.broken,
    candidate: (name) => start(name, null),
    writer: start,
    kill: (name) => forks.kill(name),
    [Symbol.asyncDispose]: () => forks.killAll(),
  };
}
