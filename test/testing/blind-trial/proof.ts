// Runs a script on real nodes and actors in `testApp`, without `testNode`. Otherwise a miss could be a bug that is none.
//
// A script's steps are separated by semicolons. A link `a>b` carries the events from a to b, in order.
//   send TYPE       sends a sample
//   wait MS         lets time pass
//   hold LINK       makes the link's events late, until `deliver LINK` lets one arrive, or `release LINK` all
//   finish NAME     ends that machine's invocation; `fail NAME` makes it fail
//   crash NAME      crashes a child or ends a live actor, and loses its held events. For a durable actor it only loses
//                   them, because `testApp` has no host to crash. `crash NAME deaf` also loses the events held for it
// Afterwards all events arrive, all invocations succeed, and two minutes pass.
import { AssertionError } from "node:assert";
import { machineAt } from "fractal-tree";
import { testApp } from "fractal-tree/testing";
import {
  type AnyActorLogic,
  type AnyActorRef,
  type AnyStateMachine,
  enqueueActions,
  fromObservable,
  type MachineContext,
  type Observer,
} from "xstate";
import {
  type Action,
  type Bug,
  type Config,
  isActor,
  pathOf,
  type Protocol,
  type Sent,
  type Step,
  type View,
  Wiring,
} from "./protocol.js";

const TICK_MS = 250;
const REST_MS = 120_000;

class ScriptedWiring extends Wiring {
  readonly held = new Map<string, Sent[]>();
  readonly working = new Map<string, Observer<never>>();
  readonly running = new Map<string, AnyActorRef>();
  sends = 0;

  protected override send<C extends MachineContext>(from: string, to: string, event: (step: Step<C>) => Sent) {
    const real = super.send(from, to, event);
    return enqueueActions((step) => {
      const queue = this.held.get(`${from}>${to}`);
      const sent = event(step as unknown as Step<C>);
      step.enqueue(() => void this.sends++);
      step.enqueue(queue ? () => void queue.push(sent) : (real as never));
    }) as unknown as Action<C>;
  }

  protected override machine<C extends MachineContext>(
    name: string,
    config: Config<C>,
    actors: Record<string, AnyActorLogic>,
  ): AnyStateMachine {
    const subscribe = (observer: Observer<never>) => {
      this.working.set(name, observer);
      return { unsubscribe: () => void (this.working.get(name) === observer && this.working.delete(name)) };
    };
    const work = fromObservable(() => ({ subscribe }) as never);
    const register = ({ self }: { self: AnyActorRef }) => void this.running.set(name, self);
    const crash = () => {
      throw new Error("scripted crash");
    };
    const entry = [register, config.entry ?? []].flat();
    const scripted = { ...config, entry, on: { ...config.on, crash: { actions: crash } } };
    return super.machine(name, scripted, { ...actors, work });
  }

  end(name: string, hasFailed: boolean): void {
    const observer = this.working.get(name);
    this.working.delete(name);
    if (hasFailed) observer?.error?.(new Error("refused"));
    else observer?.complete?.();
  }
}

/** Returns how the script breaks the protocol's promises, or `kept`. */
export async function prove(
  protocol: Protocol,
  bug: string | undefined,
  script: string,
): Promise<Bug["effect"] | "kept"> {
  protocol.reset();
  const wiring = new ScriptedWiring();
  const tree = protocol.build(wiring, bug);
  const { actors, held, running } = wiring;
  await using app = await testApp({
    name: "site",
    actors: [...actors.values()].flatMap((actor) => ("durable" in actor ? [actor.durable] : [])),
    parts: { root: { children: [{ id: "top", ...tree }] } },
  });
  const stops = new Map<string, () => Promise<unknown>>();
  for (const [name, actor] of actors) {
    if ("durable" in actor) await app.actors.of(actor.durable).create(actor.id, undefined);
    else {
      const handle = await app.live.of(actor.live).start(actor.id, undefined);
      stops.set(name, () => handle.stop());
    }
  }

  async function look(): Promise<[View, Record<string, View>]> {
    const views: Record<string, View> = {};
    for (const [name, self] of running) if (!isActor(name)) views[pathOf(name)] = self.getSnapshot();
    for (const [name, actor] of actors) {
      if ("durable" in actor) views[name] = (await app.actors.of(actor.durable).get(actor.id)) as View;
    }
    return [running.get("top")?.getSnapshot(), views];
  }
  async function pass(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= TICK_MS) {
      await app.pass(Math.min(left, TICK_MS));
      protocol.check(...(await look()));
    }
  }
  async function send(to: string, event: Sent): Promise<void> {
    const actor = actors.get(to);
    if (!actor) await machineAt(app.node, pathOf(to)).send(event);
    else if ("durable" in actor) await app.actors.of(actor.durable).send(actor.id, event);
    else await app.live.of(actor.live).send(actor.id, event);
    await pass(10);
  }
  async function deliver(link: string): Promise<void> {
    const event = held.get(link)?.shift();
    if (event) await send(link.split(">")[1] ?? "", event);
  }
  async function release(link: string): Promise<void> {
    while (held.get(link)?.length) await deliver(link);
    held.delete(link);
  }
  async function crash(name: string, isDeaf: boolean): Promise<void> {
    for (const link of held.keys()) {
      if (link.startsWith(`${name}>`) || (isDeaf && link.endsWith(`>${name}`))) held.delete(link);
    }
    if (isActor(name)) return void (await stops.get(name)?.());
    const old = running.get(name);
    old?.send({ type: "crash" });
    while (running.get(name) === old) await pass(50);
  }
  const steps: Record<string, (word: string, more?: string) => unknown> = {
    send: (type) => send("top", { type }),
    wait: (ms) => pass(Number(ms)),
    hold: (link) => held.set(link, []),
    deliver,
    release,
    finish: (name) => wiring.end(name, false),
    fail: (name) => wiring.end(name, true),
    crash: (name, more) => crash(name, more === "deaf"),
  };

  while (running.size < 1 + tree.children.length + actors.size) await app.pass(50);
  try {
    for (const line of script.split(";")) {
      const [verb = "", word = "", more] = line.trim().split(" ");
      const step = steps[verb];
      if (!step) throw new Error(`unknown step: ${line}`);
      await step(word, more);
      await pass(10);
    }
    for (const link of held.keys()) await release(link);
    let sendsAtHalfTime = 0;
    for (let ms = 0; ms < REST_MS; ms += TICK_MS) {
      for (const name of wiring.working.keys()) wiring.end(name, false);
      await pass(TICK_MS);
      if (protocol.eventually(...(await look()))) return "kept";
      if (ms <= REST_MS / 2) sendsAtHalfTime = wiring.sends;
    }
    return wiring.sends > sendsAtHalfTime ? "moving" : "waiting";
  } catch (error) {
    if (error instanceof AssertionError) return "wrong";
    throw error;
  }
}
