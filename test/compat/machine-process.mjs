/** A machine node on whichever release it is given. It does what the test asks for, and answers with the outcome. */
import { createMachine } from "xstate";

const { modules, nats, path } = JSON.parse(process.argv[2]);
const api = Object.assign({}, ...(await Promise.all(modules.map((url) => import(url)))));
process.once("disconnect", () => process.exit());

const heard = [];
const warnings = [];
const states = [];
const machine = createMachine({
  on: { finish: ".finished", "*": { actions: ({ event }) => void heard.push(event) } },
  initial: "running",
  states: { running: {}, finished: { type: "final" } },
  output: "the result",
});
const warn = ({ event }) => void warnings.push(event);
const logger = { debug() {}, info() {}, warn, error: warn };
const transport = await api.connectNats({ servers: nats, tree: "md" });
const node = api.createNode({ path, transport, logger, machine });
node.on("child.reported", ({ data }) => void states.push(data));
await node.start();
await node.until("SYNCHRONIZED");

const ACTIONS = {
  heard: () => heard,
  warnings: () => warnings,
  reportedStates: () => states,
  links: () => node.children().map(({ id, state }) => `${id} ${state}`),
  tree: () => node.tree("md"),
  watch: (target, silenceMs) => api.watchNode({ transport, path: target, silenceMs }).ended,
  send: async (target, event) => (await api.machineAt(node, target).send(event)).value,
};

process.on("message", async ({ id, action, args }) => {
  try {
    process.send({ id, value: await ACTIONS[action](...args) });
  } catch (error) {
    process.send({ id, value: `${error.code}: ${error.message}` });
  }
});
process.send({ id: 0 });
