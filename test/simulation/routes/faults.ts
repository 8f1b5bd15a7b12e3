/** The faults and deploys of a run. */
import type { Node } from "../../../src/index.js";
import type { Deployment, DeploymentPort, MemberKind, Process } from "./deployment.js";
import { type CallerName, CALLERS, type Hop } from "./setup.js";

const CALM_KINDS: readonly MemberKind[] = ["plain", "plain", "serial"];
const ALL_KINDS: readonly MemberKind[] = [...CALM_KINDS, ...CALM_KINDS, "narrow", "failing"];

export interface Fault {
  /** The names of the processes that it has touched. */
  readonly victims: readonly string[] | "all";
  readonly atMs: number;
  readonly forMs: number;
}

export class Faults {
  /** Deploys, holds and repeated frames are not among them, because they must harm no stream. */
  readonly all: Fault[] = [];
  deploys = 0;
  /** When the last fault so far ends. */
  quietAtMs = 0;
  readonly #port: DeploymentPort;
  readonly #deployment: Deployment;

  constructor(port: DeploymentPort, deployment: Deployment) {
    this.#port = port;
    this.#deployment = deployment;
  }

  startMember(): void {
    const { dice, setup } = this.#port;
    if (setup.scenario === "overload") return void this.#deployment.startMember("narrow");
    this.#deployment.startMember(dice.pick(setup.scenario === "faults" ? ALL_KINDS : CALM_KINDS));
  }

  /** Replaces the oldest member, which does not wait for the new one. */
  deploy(): void {
    const { dice, history } = this.#port;
    const old = this.#deployment.members.shift();
    if (old === undefined) return;
    const node = old.endpoint as Node;
    history.note(`${old.name} is to stop`);
    this.deploys++;
    this.startMember();
    this.#deployment.later(old, 1, () => (dice.chance(0.3) ? node.drain().then(() => node.stop()) : node.stop()));
  }

  hold(): void {
    const { dice, history } = this.#port;
    const [member, forMs] = [dice.pick(this.#deployment.members), dice.pick([50, 700])];
    history.note(`${member.name} is held for ${forMs} ms`);
    this.#deployment.hold(member, forMs);
  }

  pause(process: Process, forMs: number): void {
    const { world, history } = this.#port;
    if (process.host.isPaused) return;
    history.note(`${process.name} pauses for ${Math.round(forMs)} ms`);
    this.record([process.name], forMs);
    process.resumesAtMs = world.clock.now() + forMs;
    process.host.pause(forMs);
  }

  /** Injects one random fault. */
  inject(): void {
    const { dice, setup, world } = this.#port;
    const forMs = dice.pick([200, 1_500, setup.detection === "fast" ? 3_500 : 11_000]);
    const fault = dice.pick(["kill", "replace", "pause", "disconnect", "delay", "cut", "cut", "repeat"]);
    const role = dice.chance(0.5) ? dice.pick([...this.#deployment.hops, ...CALLERS]) : null;
    const victim = role === null ? dice.pick(this.#deployment.members) : this.#deployment.process(role);
    if (fault === "repeat") return this.repeatFrames();
    if (fault === "kill" || fault === "replace") return this.#replace(victim, role, fault);
    this.quietAtMs = Math.max(this.quietAtMs, world.clock.now() + forMs);
    if (fault === "pause") return this.pause(victim, forMs);
    world.clock.setTimeout(this.#disturb(fault, victim, forMs), forMs);
  }

  killCaller(): void {
    const caller = this.#port.dice.pick(CALLERS);
    this.#replace(this.#deployment.process(caller), caller, "kill");
  }

  record(victims: Fault["victims"], forMs: number): void {
    this.all.push({ victims, atMs: this.#port.world.clock.now(), forMs });
  }

  repeatFrames(): void {
    this.#port.history.note("all direct frames arrive again");
    this.#port.wire.repeatAll();
  }

  /** Returns the function that ends the fault. */
  #disturb(fault: "disconnect" | "delay" | "cut", { name, host }: Process, forMs: number): () => void {
    const { world, history } = this.#port;
    if (fault === "cut") return this.#cut(forMs);
    history.note(`${fault} ${name} for ${forMs} ms`);
    this.record([name], forMs);
    if (fault === "delay") return world.network.hold(name);
    host.disconnect();
    return () => host.reconnect();
  }

  /** Cuts a member off from a caller or from its pool, in one direction or both. */
  #cut(forMs: number): () => void {
    const { dice, world, history, setup } = this.#port;
    const member = dice.pick(this.#deployment.members).name;
    const other = this.#deployment.process(dice.pick([...CALLERS, setup.pool === "shop.orders" ? "shop" : "shop.eu"]));
    const way = dice.pick(["to", "from", "to and from"]);
    history.note(`nothing gets ${way} ${member} at ${other.name} for ${forMs} ms`);
    this.record([member, other.name], forMs);
    if (way !== "from") world.network.cut([other.name], [member]);
    if (way !== "to") world.network.cut([member], [other.name]);
    return () => world.network.heal();
  }

  /** The old process is killed, or stops in a hurry beside the new one. */
  #replace(victim: Process, role: Hop | CallerName | null, how: "kill" | "replace"): void {
    const { dice, history } = this.#port;
    const deployment = this.#deployment;
    history.note(`${how} ${victim.name}`);
    this.record([victim.name], 0);
    if (how === "kill") victim.host.kill();
    else deployment.later(victim, 100, () => victim.endpoint.stop({ timeoutMs: dice.pick([20, 2_000]) }));
    if (role !== null) return deployment.start(role);
    deployment.members.splice(deployment.members.indexOf(victim), 1);
    this.startMember();
  }
}
