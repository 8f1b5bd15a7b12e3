/** A node or a replica, on whichever release it is given. It does what the test asks for, and answers with the outcome. */
import { once } from "node:events";

const { modules, nats, path, isRoot, storage } = JSON.parse(process.argv[2]);
const api = Object.assign({}, ...(await Promise.all(modules.map((url) => import(url)))));
process.once("disconnect", () => process.exit());

async function startNode() {
  const transport = await api.connectNats({ servers: nats, tree: "hq" });
  const hosted = isRoot ? api.hosting(api.memoryLog()) : {};
  const started = api.createNode({ path, transport, logger: "silent", commands: { ping: () => "pong" }, ...hosted });
  await started.start();
  await started.until("SYNCHRONIZED");
  return started;
}

const app = storage === undefined ? null : await api.startApp({ name: "hq", storage, nats, logger: "silent" });
const node = app?.node ?? (await startNode());
const locks = new Map();

/** The second attempt returns the first attempt's checkpoint. */
async function failOnce({ attempt, checkpoint }) {
  const saved = await checkpoint("first", () => `saved in attempt ${attempt}`);
  if (attempt === 1) throw new Error("no paper");
  return saved;
}

const ACTIONS = {
  put: async (key, value) => void (await api.stores(node).put(key, value)),
  get: async (key) => (await api.stores(node).get(key))?.value,
  lock: async (name) => void locks.set(name, await api.locks(node).acquire(name)),
  untilLost: async (name) => void (locks.get(name).signal.aborted || (await once(locks.get(name).signal, "abort"))),
  create: async (type) => (await api.tasks(node).create({ type })).id,
  cancel: async (id) => void (await api.tasks(node).cancel(id)),
  work: async (type) => void (await api.tasks(node).work({ [type]: failOnce })),
  call: (target) => node.call(target, "ping"),
};

process.on("message", async ({ id, action, args }) => {
  try {
    process.send({ id, value: (await ACTIONS[action](...args)) ?? "done" });
  } catch (error) {
    process.send({ id, value: `${error.reason ?? error.code}: ${error.message}` });
  }
});
process.send({ id: 0 });
