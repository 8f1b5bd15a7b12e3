/** `npm run simulate -- --clients` */
import { hunt, type MutationRun } from "../mutations/hunt.js";
import type { Edit, Mutation } from "../mutations/mutation.js";
import { ClientsRun } from "./clients-run.js";

const known = (name: string, bug: string, edit: Edit): Mutation => ({ name, bug, edits: [edit], withinSeeds: 100 });

const MUTATIONS = [
  known("client-unjudged", "the root never takes a client for dead", {
    file: "src/clients/client-desk.ts",
    find: "this.#judge.judge(nowMs);",
    replace: "",
  }),
  known("client-unnamed", "a client's calls come from nobody", {
    file: "src/clients/client-desk.ts",
    find: 'caller: ""',
    replace: "caller: null",
  }),
  known("view-gives-up", "a view does not ask again after a failure", {
    file: "src/inspection/view/branch.ts",
    find: "this.#questions.pause(() => this.ask(0))",
    replace: "this.#questions.stop()",
  }),
];

async function tell(seed: number) {
  const run = new ClientsRun(seed);
  const { broken } = await run.run();
  return { isGood: broken === null, text: `${run.world.log.join("\n")}\nseed ${seed}: ${broken ?? "broke nothing"}` };
}

const simulator = {
  copied: ["test/simulation/clients"],
  program: "test/simulation/clients/seed-worker.ts",
  isGood: async (seed: number) => (await tell(seed)).isGood,
};

export const CLIENTS = {
  what: "clients that call, are called, lock and follow the tree",
  program: new URL("seed-worker.ts", import.meta.url),
  mutations: MUTATIONS,
  runMutation: (mutation: Mutation, options: MutationRun) => hunt(simulator, mutation, options),
  tell,
};
