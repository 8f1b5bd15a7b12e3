/** Head office or a site on a folder, on whichever release it is given. It reports its handler's runs and its warnings. */
const { modules, nats, role, folder, handles, blocks, limits } = JSON.parse(process.argv[2]);
const api = Object.assign({}, ...(await Promise.all(modules.map((url) => import(url)))));
process.once("disconnect", () => process.exit());

const transport = await api.connectNats({ servers: nats, tree: "hq" });
/** By input, the function that lets a blocked handler return. */
const blocked = new Map();
/** The site's node in the tree of head office. */
let site;

async function startOffice() {
  const log = api.raftLog({ dir: folder, snapshotEvery: 5 });
  const services = api.hosting(log, { leaseMs: 5_000, ...limits });
  const office = api.createNode({ path: "hq", transport, logger: "silent", ...services });
  await office.start();
  return api.tasks(office);
}

/** A site's program for 0.7.0 has no link. */
async function startSite() {
  const warn = (fields, message) => process.send({ warning: `${fields.event}: ${message}` });
  const logger = { debug() {}, info() {}, warn, error: warn };
  const app = await api.startApp({ name: "shop", storage: `file:${folder}`, logger, parts: { services: limits } });
  site = api.createNode({ path: "hq.s1", transport, logger: "silent", autonomous: true });
  await site.start();
  api.linkTasks?.(app, site, { up: ["sale"], down: ["refund"], slots: 3 });
  return app.tasks;
}

async function handle({ id, input }) {
  process.send({ run: { id, input, hasReturned: false } });
  if (blocks.includes(input)) await new Promise((resolve) => blocked.set(input, resolve));
  process.send({ run: { id, input, hasReturned: true } });
  return `${input} is done`;
}

const queue = await (role === "office" ? startOffice() : startSite());
await queue.work({ [handles]: handle, plain: () => {} }, { slots: 10 });

const ACTIONS = {
  create: async (spec) => void (await queue.create(spec)),
  cancel: async (id) => void (await queue.cancel(id)),
  result: (id) => queue.result(id),
  state: async (id) => (await queue.explain(id)).state,
  count: async (type) => (await queue.list({ type })).length,
  // It changes nothing, and is decided after the link's earlier requests to head office.
  roundTrip: () => api.tasks(site).cancel("none"),
  unblock: (input) => blocked.get(input)(),
};

process.on("message", async ({ id, action, argument }) => {
  try {
    process.send({ id, value: (await ACTIONS[action](argument)) ?? "done" });
  } catch (error) {
    process.send({ id, value: error.reason ?? error.code ?? error.message });
  }
});
process.send({ id: 0 });
