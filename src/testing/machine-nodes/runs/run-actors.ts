/**
 * The durable and live actors of one run. Each runs its kind's real machine as one more machine under test, at the path
 * `kind/id`. It is no child of the tree, but borrows the tested node, as a real actor uses the node of its host.
 *
 * A durable actor is in the same state after a crash of its host, so that crash only loses events (`race-steps.ts`).
 */
import type { AnyEventObject } from "xstate";
import type { ActorKind } from "../../../actors/kind/actor-kind.js";
import { isLiveKind, type LiveKind } from "../../../actors/live/live-kind.js";
import { logIfUnknownTo } from "../../../actors/live/unknown-messages.js";
import { applySchema } from "../../../actors/shard/checks.js";
import type { HeldPost } from "../../../machine-nodes/machine-probes.js";
import { Outbox } from "../../../machine-nodes/events/outbox.js";
import { surround } from "../../../statechart/host.js";
import { eventProblem } from "../../../statechart/view.js";
import { copyOf } from "../../actors/canonical.js";
import type { UserErrors } from "../../user-errors.js";
import type { MachineTestSettings } from "../options.js";
import type { Member, RunMachines } from "./run-machines.js";
import { fullPathOf, logIfUnknown } from "../sendings.js";
import { type ActorMessage, TestedMachine } from "../tested-machine.js";
import { openAsksOf } from "../../../events/open-asks.js";
import { refuseQuestion } from "../../../events/refusals.js";
import { sendReply } from "../../../machine-nodes/asks/send-reply.js";
import { addressOf, isReply, replyToOf } from "../../../tree/protocol/reply.js";
import { senderOf } from "../../../statechart/steps/step-marks.js";

type Kind = ActorKind | LiveKind;

export class RunActors {
  /** The paths of the actors of listed kinds to which a machine has sent an event. */
  readonly targets = new Set<string>();
  readonly #machines: RunMachines;
  readonly #settings: MachineTestSettings;
  readonly #errors: UserErrors;
  readonly #onCreate: (member: Member) => void;

  constructor(
    machines: RunMachines,
    settings: MachineTestSettings,
    errors: UserErrors,
    onCreate: (member: Member) => void,
  ) {
    this.#machines = machines;
    this.#settings = settings;
    this.#errors = errors;
    this.#onCreate = onCreate;
  }

  /** Starts the actors that exist before the node does. */
  start(): void {
    for (const { kind, id, input } of this.#settings.actors)
      if (id !== undefined && this.#machines.at(`${kind.name}/${id}`) === undefined) this.#create(kind, id, input);
  }

  /** Delivers what this machine sends to the listed kinds. As in an outbox, each target has one call at a time. */
  watch(from: Member): void {
    const queues = new Map<string, ActorMessage[]>();
    from.machine.toActor = (message) => {
      const { to } = message;
      const kind = this.#settings.actors.find((each) => to.startsWith(`${each.kind.name}/`))?.kind;
      if (kind === undefined) return;
      // `sendToActor` judges its own events, but an ask gives its question straight to the probe.
      if (replyToOf(message.event) !== undefined) logIfUnknownTo(kind, message.event, from.machine.actor?.root);
      const queue = queues.get(to) ?? [];
      queues.set(to, queue);
      this.targets.add(to);
      queue.push(message);
      if (queue.length === 1) from.node.clock.defer(() => this.#sendNext(from, kind, queue));
    };
  }

  #sendNext(from: Member, kind: Kind, queue: ActorMessage[]): void {
    const batch = [...queue];
    if (batch[0] === undefined) return;
    const lose = (count: number): void => {
      queue.splice(0, count);
      this.#sendNext(from, kind, queue);
    };
    const make = (): void => {
      for (const message of batch) this.#deliver(from, kind, message);
      lose(batch.length);
    };
    const call: HeldPost = { to: batch[0].to, events: eventsOf(batch), queued: () => eventsOf(queue), make, lose };
    if (!from.machine.holds(call)) make();
  }

  /** An actor that does not run misses the event. An asynchronous schema is skipped. */
  #deliver(from: Member, kind: Kind, { to, event, create }: ActorMessage): void {
    const id = to.slice(kind.name.length + 1);
    const { runtime } = this.#machines.own;
    if (isReply(event)) {
      const take = openAsksOf(runtime.core).takers.get(addressOf(event.to)?.askId ?? "");
      return take?.(copyOf(event), { from: "", sender: null, meta: null });
    }
    const validated = applySchema(kind, copyOf(event));
    if (typeof validated === "string") return this.#errors.failed(`${to} rejects an event`, new Error(validated));
    const member = this.#machines.at(to) ?? (create && this.#create(kind, id, create.input));
    if (member?.machine.view?.status !== "active") refuseQuestion(runtime, event, "it does not run");
    member?.machine.actor?.send(
      validated instanceof Promise ? copyOf(event) : validated,
      null,
      senderOf(from.path, { isMachine: true }),
    );
  }

  #create(kind: Kind, id: string, input: unknown): Member {
    const { node, runtime } = this.#machines.own;
    const path = `${kind.name}/${id}`;
    const machine = new TestedMachine(kind.machine, this.#settings, { isDescendant: true });
    const outbox = new Outbox(runtime, null, { probe: machine });
    const actor = { isDurable: !isLiveKind(kind), outbox, routes: kind.settings.routes };
    const member = this.#machines.add({ node, runtime, machine, actor }, path, `${kind.name}/*`);
    const crashed = (thrown: unknown): void => this.#errors.failed(`the actor ${path} crashed`, thrown);
    this.#onCreate(member);
    const plain = machine.createActor({
      machine: kind.machine,
      input: copyOf(input),
      systemId: isLiveKind(kind) ? undefined : kind.settings.systemId,
      clock: node.clock,
      host: node,
      isHostEnding: () => false,
      inspect: null,
      onStep: ({ view, thrown }) => {
        if (view.status === "error") crashed(thrown);
      },
      onLateError: crashed,
      refuse: sendReply,
    });
    const post = (to: string, event: AnyEventObject): void => {
      machine.sent(to, event);
      outbox.post(to, event);
      // Its receiver would name the borrowed node as the sender.
      if (typeof to === "string" && eventProblem(event) === null)
        logIfUnknown(this.#machines, { from: path, type: event.type, to: fullPathOf(node.path, to) });
    };
    surround(plain.root.system, {
      actor: { kind: kind.name, id },
      isTestedDurable: actor.isDurable,
      machineHost: { probe: machine, post },
    });
    plain.start();
    return member;
  }
}

function eventsOf(messages: readonly ActorMessage[]): readonly AnyEventObject[] {
  return messages.map(({ event }) => event);
}
