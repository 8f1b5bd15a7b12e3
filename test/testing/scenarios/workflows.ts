import { serveSteps, type StepDefinition, workSteps } from "../../../src/workflows.js";
import { Calls, type Observer, overrun, type Scenario, type Setup, type Stage } from "./scenario.js";

type Executors = NonNullable<Setup["executors"]>;

const slowOn =
  (stage: Stage) =>
  ({ signal }: { readonly signal: AbortSignal }): Promise<never> =>
    overrun(stage, signal);

/** Starts a run, whose result is its status and each step's error code or status. */
async function run({ app }: Stage, steps: StepDefinition[]): Promise<Observer> {
  const id = await app.workflows.start(steps);
  return async () => {
    const state = await app.workflows.get(id);
    return [state.status, ...Object.values(state.steps).map(({ status, error }) => error?.code ?? status)];
  };
}

/** A slow step of this shape times out. */
function limited(name: string, step: (stage: Stage, type: string) => Promise<Omit<StepDefinition, "id">>): Scenario[] {
  return (["timeoutMs", "totalTimeoutMs"] as const).map((limit) => ({
    name: `${name} overruns its ${limit}`,
    covers: `StepDefinition.${limit}`,
    expected: ["failed", "TIMED_OUT"],
    setUp: (stage) => {
      const type = `${name.replaceAll(" ", "-")}-${limit}`;
      const start = async () => run(stage, [{ id: type, ...(await step(stage, type)), [limit]: 3 * stage.unit }]);
      return { executors: { [type]: slowOn(stage) }, start };
    },
  }));
}

function timed(stage: Stage, type: string, steps: () => StepDefinition[], units: number[], fails = false): Setup {
  const calls = new Calls(stage);
  const start = async () => {
    calls.start();
    await stage.app.workflows.start(steps());
    return calls.after(...units);
  };
  return { executors: { [type]: fails ? calls.fail : calls.note }, start };
}

export const WORKFLOW_SCENARIOS: readonly Scenario[] = [
  ...limited("a step", async () => ({})),
  ...limited("a step that is a task", async (stage, type) => {
    await workSteps(stage.app.node, { [type]: slowOn(stage) }, { id: type });
    return { needs: [] };
  }),
  ...limited("a child workflow", async (_, type) => ({ workflow: { steps: [{ id: type }] } })),
  {
    name: "a step at a node overruns its timeoutMs",
    covers: "",
    expected: ["failed", "TIMED_OUT"],
    setUp: (stage) => ({
      start: () => {
        serveSteps(stage.app.node, { remote: slowOn(stage) });
        return run(stage, [{ id: "remote", node: stage.app.node.path, timeoutMs: stage.unit }]);
      },
    }),
  },
  {
    name: "an undo overruns its limits",
    covers: "",
    expected: ["TIMED_OUT", "TIMED_OUT"],
    setUp: (stage) => {
      const executors: Executors = {
        book: () => {},
        unbook: slowOn(stage),
        refuse: () => Promise.reject(new Error("no")),
      };
      const start = async () => {
        const ids = await Promise.all(
          [{ timeoutMs: stage.unit }, { totalTimeoutMs: stage.unit }].map((limit) =>
            stage.app.workflows.start([
              { id: "book", undo: { type: "unbook", retry: { maxAttempts: 1 }, ...limit } },
              { id: "refuse", dependencies: ["book"] },
            ]),
          ),
        );
        const lastError = async (id: string): Promise<unknown> =>
          Object.values((await stage.app.workflows.get(id)).steps).at(-1)?.error?.code;
        return () => Promise.all(ids.map(lastError));
      };
      return { executors, start };
    },
  },
  {
    name: "a run sleeps for a time, and until a date",
    covers: "StepDefinition.sleep",
    expected: [true, true],
    setUp: (stage) => {
      const steps = (): StepDefinition[] => [
        { id: "for", sleep: 2 * stage.unit },
        { id: "first", type: "woken", dependencies: ["for"] },
        { id: "until", sleep: new Date(stage.nowMs() + 4 * stage.unit), dependencies: ["first"] },
        { id: "second", type: "woken", dependencies: ["until"] },
      ];
      return timed(stage, "woken", steps, [2, 4]);
    },
  },
  {
    name: "the waits for signals time out",
    covers: "",
    expected: ["failed", "completed", "TIMED_OUT"],
    setUp: (stage) => ({
      start: () =>
        run(stage, [
          { id: "either", firstOf: ["yes", "no"], timeoutMs: stage.unit },
          { id: "signal", signal: "go", timeoutMs: stage.unit, dependencies: ["either"] },
        ]),
    }),
  },
  {
    name: "a step's retries back off",
    covers: "RetryPolicy.maxDelayMs RetryPolicy.jitter",
    expected: [true, true, true, true],
    setUp: (stage) => {
      const retry = {
        maxAttempts: 4,
        initialDelayMs: stage.unit,
        exponentialBase: 10,
        maxDelayMs: 4 * stage.unit,
        jitter: 0,
      };
      return timed(stage, "flaky", () => [{ id: "flaky", retry }], [0, 1, 5, 9], true);
    },
  },
  {
    name: "the step with the longest estimate starts first",
    covers: "StepDefinition.estimateMs",
    expected: ["long", "brief"],
    setUp: (stage) => {
      const order: unknown[] = [];
      const steps = [
        { id: "brief", type: "estimated", input: "brief" },
        { id: "long", type: "estimated", input: "long", estimateMs: stage.unit },
      ];
      const start = async () => {
        await stage.app.workflows.start(steps, { maxParallel: 1 });
        return () => order;
      };
      return { executors: { estimated: ({ input }) => void order.push(input) }, start };
    },
  },
  {
    name: "runs are selected by their times",
    covers: "RunQuery.createdSinceMs RunQuery.createdBeforeMs RunQuery.endedBeforeMs",
    expected: [["new"], ["old"], ["old"]],
    setUp: (stage) => ({
      executors: { dated: () => {} },
      start: async () => {
        const { workflows } = stage.app;
        await workflows.run([{ id: "dated" }], { id: "old", tags: ["dated"] });
        await stage.elapse(1);
        const atMs = stage.nowMs();
        await stage.elapse(1);
        await workflows.run([{ id: "dated" }], { id: "new", tags: ["dated"] });
        const ids = async (query: object): Promise<string[]> =>
          (await workflows.list({ tag: "dated", ...query })).map(({ id }) => id);
        return () =>
          Promise.all([{ createdSinceMs: atMs }, { createdBeforeMs: atMs }, { endedBeforeMs: atMs }].map(ids));
      },
    }),
  },
];
