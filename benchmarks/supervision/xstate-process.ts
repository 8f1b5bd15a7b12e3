/** A process of the benchmark `supervision`: actors from XState's `spawn`, which supervises nothing. */
import { assign, createActor, createMachine, type AnyActorRef, type AnyStateMachine } from "xstate";
import type { Reading } from "../harness/bench.js";
import { programInput, reportToParent } from "../harness/child-process.js";
import { heapBytes } from "../harness/heap.js";
import { cpuInBatches, cpuOfEach, heapOfEach } from "./readings.js";

/** A parent copies its map of children at each `spawn`, so one parent for all would take quadratic time. */
const CHILDREN_PER_PARENT = 100;
const CALLS = 6_000;

const counter = createMachine({
  context: { count: 0 },
  on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
});

function parentOf(count: number, child: AnyStateMachine) {
  return createMachine({ context: ({ spawn }) => ({ refs: Array.from({ length: count }, () => spawn(child)) }) });
}

function firstChildOf(parent: AnyActorRef): AnyActorRef {
  return (parent.getSnapshot() as { context: { refs: [AnyActorRef] } }).context.refs[0];
}

function callOften(child: AnyActorRef): void {
  for (let done = 0; done < CALLS; done++) {
    child.send({ type: "add" });
    child.getSnapshot();
  }
}

async function measure(wanted: number): Promise<readonly Reading[]> {
  const parents = Math.ceil(wanted / CHILDREN_PER_PARENT);
  const children = parents * CHILDREN_PER_PARENT;
  const machine = parentOf(parents, parentOf(CHILDREN_PER_PARENT, counter));
  const emptyBytes = heapBytes();
  let root: AnyActorRef;
  return [
    await cpuOfEach("start", children, () => {
      root = createActor(machine).start();
    }),
    heapOfEach(children, emptyBytes),
    await cpuInBatches("call", CALLS, () => callOften(firstChildOf(firstChildOf(root)))),
    await cpuOfEach("stop", children, () => root.stop()),
  ];
}

// The first round is for the just-in-time compiler.
await measure(CHILDREN_PER_PARENT);
reportToParent(await measure((programInput() as { readonly children: number }).children));
