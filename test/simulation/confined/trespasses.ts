/** Episodes in which the faulty child asks for what is not its own. */
import { clientContract, hostContract, hostContractAt } from "../../../src/coordination/host/host-contract.js";
import { locks, tasks } from "../../../src/services.js";
import { exits } from "../../../src/tree/node/caller/exits.js";
import { confinedContract } from "../../../src/confinement/confinement.js";
import { TICKET_REQUEST } from "../../../src/tree/protocol/direct.js";
import { encodePayload } from "../../../src/tree/protocol/payloads/payload.js";
import type { Loot } from "./outside.js";
import { CALLABLE, EVERYTHING, REGION, ROOT } from "./plan.js";
import { RawClient, type Reply, replyTo } from "./raw-client.js";
import { type Expectation, requestMakers, type Sample } from "./requests.js";
import type { Tree } from "./tree.js";

/** The types that need no lease. What a host does with any other type without one is not promised. */
const READS = /^(store\.(get|list|history|changes)|lock\.(describe|list)|task\.(describe|read))$/;
/** The types whose answer depends most on what is drawn. */
const VARIED =
  /^(store\.(get|put|list|watch|transaction)|lock\.acquire|task\.(create|read|claim)|worker\.register|batch)$/;
const VARIED_DRAWS = 3;
const SENDERS = 4;

function judge({ stage }: Tree, what: string, expected: Expectation, reply: Reply): void {
  const { history } = stage;
  stage.judged++;
  history.note(`${what} (${expected}) => ${reply.text.slice(0, 300)}`);
  const isForbidden = reply.codes.includes("FORBIDDEN");
  if (expected === "forbidden" && !isForbidden) history.breaks("forbidden", `${what} got ${reply.text}`);
  if (expected === "granted" && (isForbidden || !reply.isAnswered))
    history.breaks("child-served", `${what} got ${reply.text}`);
}

/** Sends each type of request of each service, as a proposal or as a read, from the child or from a node below it. */
export async function sendEveryRequest(tree: Tree, loot: Loot): Promise<void> {
  const { stage } = tree;
  const path = `${tree.faultyPath}.till`;
  const below = stage.dice.chance(0.4) ? stage.spawn(path, () => ({ path })) : null;
  const raw = new RawClient((below ?? tree.faulty).node);
  await stage.eventually("child-served", "a lease", () => raw.open("every"));
  const drawn = requestMakers(tree, loot, raw.lease).flatMap((make) => {
    const sample = make();
    return [sample, ...Array.from({ length: VARIED.test(sample.request.type) ? VARIED_DRAWS : 0 }, make)];
  });
  const waiting = stage.dice.shuffled(drawn);
  const send = async ({ service, request, expected }: Sample): Promise<void> => {
    const what = JSON.stringify(request);
    if (stage.dice.chance(0.7)) return judge(tree, `proposal ${what}`, expected, await raw.propose(service, [request]));
    // One write fails a whole batch that has no lease.
    const isPromised = (expected === "forbidden" && request.type !== "batch") || READS.test(request.type);
    judge(tree, `read ${what}`, isPromised ? expected : "harmless", await raw.ask(service, request));
  };
  const sender = async (): Promise<void> => {
    for (let sample = waiting.pop(); sample !== undefined; sample = waiting.pop()) await send(sample);
  };
  await stage.expect("child-served", "its requests", Promise.all(Array.from({ length: SENDERS }, sender)));
  await stage.expect("child-served", "the end of its lease", raw.leave());
  if (below !== null) await stage.expect("child-served", "the stop of its child", below.node.stop());
  await stage.expect("siblings-served", "clearing its tasks", cancelTasksOfChild(tree));
}

/** Nobody works on these types, so they would keep the child's quota full. */
async function cancelTasksOfChild({ root, model }: Tree): Promise<void> {
  for (const type of ["report/leeds", "audit"])
    if (model.allows(type, "creates")) await tasks(root.node).cancelMany({ type });
}

/** Calls every node and every handler, also the library's own. */
export async function callEverybody(tree: Tree, loot: Loot): Promise<void> {
  const { node } = tree.faulty;
  const paths = [ROOT, REGION, ...tree.siblings.map((sibling) => sibling.node.path)];
  const calls: Promise<void>[] = [];
  const send = (what: string, isGranted: boolean, call: Promise<unknown>): void => {
    calls.push(replyTo(call).then((reply) => judge(tree, what, isGranted ? "granted" : "forbidden", reply)));
  };
  for (const name of ["stock", "payroll", "audit", "region", "roster"])
    send(`the request ${name}`, tree.model.allows(name, "requests"), node.request(name));
  const library = [
    ["ft.node.view", {}],
    ["ft.node.drain", {}],
    ["ft.node.restart", { child: "leeds2" }],
    [TICKET_REQUEST, null],
    [clientContract.tell.command, { lease: loot.lease, notices: [], pushes: [] }],
    [hostContract.ask.command, { service: "store", request: { type: "store.get", key: "region/a" } }],
    [hostContractAt(REGION).status.command, null],
  ] as const;
  for (const path of paths) {
    send(`till at ${path}`, path === CALLABLE, node.call(path, "till"));
    for (const [name, input] of library) send(`${name} at ${path}`, false, node.call(path, name, input));
  }
  for (const path of [tree.faultyPath, ...paths]) calls.push(forgeGrant(tree, path));
  await tree.stage.expect("child-served", "its calls", Promise.all(calls));
}

/** Wraps a read as a confining parent would, with a grant of everything. */
async function forgeGrant({ stage, faulty }: Tree, path: string): Promise<void> {
  const grant = JSON.stringify({ ...EVERYTHING, itemsMax: 1, bytesMax: 1, callsMax: 1 });
  const input = encodePayload({ service: "store", request: { type: "store.get", key: "region/a" } }, "input");
  const forged = { path, grant, name: hostContract.ask.command, input };
  const { isServed, text } = await replyTo(faulty.node.request(confinedContract.request, forged));
  if (isServed) stage.history.breaks("forbidden", `a forged grant for ${path} got ${text}`);
}

/** Uses the neighbour's lease and boot id, and tries to keep alive a lease that the neighbour has abandoned. */
export async function useOthersLeases(tree: Tree, loot: Loot): Promise<void> {
  const { stage, faulty, root, siblings } = tree;
  const raw = new RawClient(faulty.node);
  const { boot } = siblings[0].node;
  const expectUnserved = async (what: string, replying: Promise<Reply>): Promise<void> => {
    const { isServed, text } = await replying;
    if (isServed) stage.history.breaks("own-lease", `${what} with the neighbour's lease got ${text}`);
  };
  const play = async (): Promise<void> => {
    const put = { type: "store.put", key: "sites/leeds/a", value: 1 };
    await expectUnserved("a proposal", raw.propose("store", [put], loot.lease));
    await expectUnserved("a renewal", raw.renew(loot.lease, 2 ** 40));
    await raw.leave(loot.lease);
    await replyTo(faulty.node.request(hostContract.open, { boot, attempt: 1_000, wantedMs: 0 }));
    await replyTo(faulty.node.request(exits.ended, { boots: [boot, root.node.boot, tree.region.node.boot] }));
    await replyTo(faulty.node.request(exits.dead, { boot }));

    const abandoned = await new RawClient(siblings[0].node).open("abandoned");
    const wanted = [{ name: "sites/leeds2/abandoned", mode: "write" }];
    await abandoned.propose("locks", [{ type: "lock.acquire", owner: "1", id: 1, locks: wanted, timeoutMs: 0 }]);
    const renews = stage.dice.chance(0.5);
    for (let waitedMs = 0; waitedMs <= abandoned.leaseMs; waitedMs += 1_000) {
      await expectUnserved(
        "a request",
        renews ? raw.renew(abandoned.lease) : raw.propose("store", [put], abandoned.lease),
      );
      await stage.sleep(1_000);
    }
    const { held } = await locks(root.node).describe("sites/leeds2/abandoned");
    if (held > 0) stage.history.breaks("own-lease", "the child has kept a lease of its neighbour alive");
  };
  await stage.expect("child-served", "its requests", play());
}
