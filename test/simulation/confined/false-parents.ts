/** Episodes in which the faulty child believes, or claims, that its parent has been replaced. */
import { memoryLog } from "../../../src/index.js";
import { hosting } from "../../../src/services.js";
import type { Message } from "../../../src/tree/protocol/messages.js";
import { upSubject } from "../../../src/tree/protocol/subjects.js";
import { frameApart } from "../../../src/tree/session/frame-letter.js";
import { drawSkewMs, REGION, ROOT } from "./plan.js";
import type { Tree } from "./tree.js";

const COPY = "copy";

/** Somebody tries the parent's program on the child's own server, which only the child can reach. */
export async function meetCopyOfParent(tree: Tree): Promise<void> {
  const { stage, plan, faultyPath } = tree;
  const { dice, network, clock } = stage;
  const others = [tree.root, tree.region, ...tree.siblings].map(({ node }) => node.path);
  const hosts = plan.parent === ROOT && dice.chance(0.3);
  const copy = stage.spawn(
    COPY,
    () => ({ path: plan.parent, autonomous: plan.parent === REGION, ...(hosts && hosting(memoryLog({ clock }))) }),
    { wallSkewMs: drawSkewMs(dice) },
  );
  network.partition([COPY], others);
  if (dice.chance(0.3)) network.partition([faultyPath], others);
  await clock.advance(500 + dice.durationMs(8_000));
  if (dice.chance(0.5)) await stage.expect("no-uncaught", "the copy's stop", copy.node.stop({ timeoutMs: 500 }));
  copy.host.kill();
  network.heal();
  await clock.advance(1_000);
}

/** Tells the parent, on the child's own subject, that another process has its path. */
export async function reportNewerParent(tree: Tree): Promise<void> {
  const { stage, faulty, faultyPath } = tree;
  const { boot, epoch } = tree.parent.node;
  const raise = stage.dice.pick([0, 1, 1_000_000]);
  const newer = epoch.split(".").map((part) => Number(part) + raise);
  const messages: Message[] = [
    { kind: "error.fenced", seq: 0, boot, epoch: newer },
    { kind: "error.duplicate", seq: 0, boot },
  ];
  const { transport } = faulty.host;
  for (const message of stage.dice.shuffled(messages)) {
    transport.publish(upSubject(transport, faultyPath), frameApart([message]).toBytes());
    await stage.clock.advance(100);
  }
}
