// A singleton runs once among three replicas, moves once in a rolling deploy, and a replica that does not declare it reaches it all the while.
import { createNode, type NodeFactory } from "fractal-tree";
import { startApp } from "fractal-tree/app";
import { sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";
import { logger } from "./replicas.js";

const history: string[] = [];
const feedOf =
  (replica: string): NodeFactory =>
  ({ path, transport, token }) => {
    const node = createNode({ path, transport, commands: { token: () => token } });
    node.onStart("feed", () => void history.push(`${replica} opens`));
    node.onStop("feed", () => sleep(500).then(() => void history.push(`${replica} closes`)));
    return node;
  };
const options = { name: "shop", storage: (await postgresServer()).connectionString, failoverMs: 120_000, logger };
const worker = (replica: string) =>
  startApp({ ...options, children: [{ id: "feed", start: feedOf(replica), singleton: true }] });
const web = await startApp(options);
const old = [await worker("old1"), await worker("old2"), await worker("old3")];
const standing = old.map(({ node, health }) => `${node.whichChildren()[0]?.state} ${node.state} ${health.ready}`);

const answers = new Set<unknown>();
const ask = async () => answers.add(await web.node.call("shop.feed", "token").catch((error) => error.code));
let isDeploying = true;
await ask();
const asking = (async () => {
  while (isDeploying) await ask().then(() => sleep(20));
})();
for (const [place, app] of old.entries()) {
  await worker(`new${place + 1}`);
  await app.stop();
}
isDeploying = false;
await asking.then(ask);

const [first, second] = [...answers] as [number, number];
const areReady = standing.join() === "running SYNCHRONIZED true,stopped SYNCHRONIZED true,stopped SYNCHRONIZED true";
verdict(areReady && history.join() === "old1 opens,old1 closes,new1 opens" && answers.size === 2 && second > first, {
  history,
  answers: [...answers],
  standing,
});
