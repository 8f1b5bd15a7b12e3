/** The last episode of some runs: the faulty child loses its grant while it has watches, workers and locks. */
import { locks, stores, tasks } from "../../../src/services.js";
import { REGION, SECRET } from "./plan.js";
import { RawClient } from "./raw-client.js";
import { settle } from "./stage.js";
import type { Tree } from "./tree.js";

/** A root looks for expired leases once a second. */
const MARGIN_MS = 1_000;
const KEEP_ALIVE_MS = 500;

export async function withdrawGrant(tree: Tree): Promise<void> {
  const { stage, plan, faultyPath } = tree;
  const { dice, history, clock } = stage;
  const { node } = tree.faulty;
  const root = tree.root.node;
  const raw = new RawClient(node);
  const holdings = async (): Promise<readonly string[]> => {
    const workers = (await tasks(root).workers()).filter(({ path }) => path === faultyPath);
    return [...(await locks(root).list({ prefix: "sites/leeds/" })), ...workers.map(({ id }) => id)];
  };
  const acquire = async (): Promise<void> => {
    await locks(node).acquire("sites/leeds/public");
    void settle(stores(node).watch("sites/leeds/").next());
    await raw.open("withdrawn");
    const wanted = [{ name: "sites/leeds/raw", mode: "write" }];
    const worker = {
      worker: `${faultyPath}#raw`,
      types: ["print/leeds"],
      capabilities: {},
      slots: 1,
      isPulling: false,
    };
    await raw.propose("locks", [{ type: "lock.acquire", owner: "1", id: 1, locks: wanted, timeoutMs: 0 }]);
    await raw.propose("tasks", [{ type: "worker.register", ...worker }]);
    await raw.propose("store", [{ type: "store.watch", id: 1, prefix: "sites/leeds/" }]);
    const held = await holdings();
    if (held.length !== 3) throw new Error(`it has only ${held.join(", ")}`);
  };
  await stage.expect("child-served", "two locks and a worker", acquire());

  const isNested = plan.parent === REGION && !plan.isRegionTrusted;
  tree.withdrawal = isNested && dice.chance(0.5) ? "above" : dice.pick(["empty", "missing", "throws"]);
  history.note(`the grant is withdrawn: ${tree.withdrawal}`);
  const keepAlive = dice.pick([
    () => raw.renew(),
    () => raw.propose("store", [{ type: "store.unwatch", id: 2 }]),
    () => settle(raw.open("withdrawn")),
  ]);
  for (let waitedMs = 0; waitedMs < raw.leaseMs + MARGIN_MS; waitedMs += KEEP_ALIVE_MS) {
    void keepAlive();
    await clock.advance(KEEP_ALIVE_MS);
  }

  const check = async (): Promise<void> => {
    const held = await holdings();
    if (held.length > 0) throw new Error(`the child still has ${held.join(", ")}`);
    await stores(root).put("sites/leeds/later", SECRET);
    (await tasks(root).create({ type: "print/leeds", input: SECRET })).result.catch(() => {});
    await stage.sleep(1_000);
    const { codes, text } = await raw.ask("store", { type: "store.get", key: "sites/leeds/later" });
    if (codes[0] !== "FORBIDDEN") throw new Error(`a read got ${text}`);
  };
  await stage.expect("withdrawn", "after a lease", check());
}
