/** The replicas of one application, all in this process. They share nothing but the servers. */
import { actorKind, type App, type AppOptions, startApp } from "fractal-tree/app";
import { sequential } from "fractal-tree/workflows";
import { job, order } from "../app/shop.js";

type Options = Omit<AppOptions, "name">;

const STEPS = ["reserve", "charge", "ship", "notify"];
let applications = 0;

export class Replicas implements AsyncDisposable {
  readonly #name = `distant${++applications}`;
  readonly #apps: App[] = [];

  get count(): number {
    return this.#apps.length;
  }

  async start(options: Options): Promise<App> {
    const app = await startApp({
      name: this.#name,
      schema: this.#name,
      logger: { debug: () => {}, info: () => {}, warn: () => {}, error: (_, message) => console.error(message) },
      ...options,
    });
    this.#apps.push(app);
    return app;
  }

  async stopLast(): Promise<void> {
    await this.#apps.pop()?.stop();
  }

  /** The root stops last, so that no election delays the others. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#apps.splice(1).map((app) => app.stop()));
    await this.stopLast();
  }
}

/** Returns one task type, and so many actor kinds and workflows. The workflows are `flow0`, `flow1` and so on. */
export function declarations(workflows: number, kinds: number): Pick<Options, "actors" | "tasks" | "workflows"> {
  const names = Array.from({ length: workflows }, (_, n) => `flow${n}`);
  return {
    actors: Array.from({ length: kinds }, (_, n) => actorKind(`kind${n}`, order.machine)),
    tasks: job.handler(() => {}),
    workflows: {
      definitions: names.map((name) => ({ name, steps: sequential(...stepsOf(name)) })),
      executors: Object.fromEntries(names.flatMap(stepsOf).map((step) => [step, () => 1])),
    },
  };
}

function stepsOf(workflow: string): string[] {
  return STEPS.map((step) => `${workflow}-${step}`);
}
