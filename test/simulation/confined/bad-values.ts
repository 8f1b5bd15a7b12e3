/** An episode in which the faulty child sends values that no client can decode. */
import { tasks } from "../../../src/services.js";
import { RawClient } from "./raw-client.js";
import { settle } from "./stage.js";
import type { Tree } from "./tree.js";

/** A byte that MessagePack never uses. */
const UNDECODABLE = Uint8Array.of(0xc1);

export async function sendUndecodableValues(tree: Tree): Promise<void> {
  const { stage, faultyPath } = tree;
  const queue = tasks(tree.root.node);
  const raw = await stage.expect("child-served", "a lease", new RawClient(tree.faulty.node).open("values"));
  const worker = `${faultyPath}#raw`;
  const sendInput = async (): Promise<void> => {
    const task = { id: "sites/leeds/undecodable", type: "sale", input: UNDECODABLE, attemptsMax: 1 };
    await raw.propose("tasks", [{ type: "task.create", task }]);
    await settle(queue.result(task.id));
  };
  const sendMetadata = async (): Promise<void> => {
    const wish = { worker, types: ["print/leeds"], capabilities: {}, slots: 1, isPulling: true, metadata: UNDECODABLE };
    await raw.propose("tasks", [{ type: "worker.register", ...wish }]);
    await queue.workers();
    await raw.propose("tasks", [{ type: "worker.register", ...wish, metadata: null }]);
  };
  const sendResult = async (): Promise<void> => {
    const { id, result } = await queue.create({ type: "print/leeds" });
    const ending = settle(result);
    const { text } = await raw.propose("tasks", [{ type: "task.claim", worker, id }]);
    const token = Number(/"token":(\d+)/.exec(text)?.[1]);
    await raw.propose("tasks", [{ type: "task.progress", token, progress: UNDECODABLE }]);
    await queue.explain(id);
    for (const value of [UNDECODABLE, null])
      await raw.propose("tasks", [{ type: "task.complete", token, result: value }]);
    await ending;
  };
  for (const send of [sendInput, sendMetadata, sendResult]) {
    await stage.expect("siblings-served", `the root's clients after ${send.name}`, send(), 1_000);
  }
  await stage.expect("child-served", "the end of its lease", raw.leave());
}
