/** What happens to a fleet. Each scenario begins with a whole fleet, and the run repairs the network after it. */
import { lastToken } from "../../../src/tree/protocol/path.js";
import { defectsOf, expectUntouched, STABLE_MS } from "./checks.js";
import { inject, suffer } from "./faults.js";
import { type Fleet, isRunning, type Machine, type Member } from "./fleet.js";
import { isWithin } from "./plan.js";
import { type Zone, ZONE_LINKS } from "./zones.js";

/** `site` is an autonomous node at any level. A returned check runs once the fleet is whole again. */
export type Scenario = (fleet: Fleet, site: Member) => Promise<(() => void) | null>;

/** Longer than the default `forgetJoinedAfterMs`, counted from the last heartbeat. */
const LONG_ABSENCE_MS = 330_000;

/** The site is cut off with its subtree, and reboots, fails or pauses meanwhile. */
export const offline: Scenario = async (fleet, { plan: { path } }) => {
  const { dice, history, clock } = fleet;
  for (const { name } of fleet.machinesWithin(path)) fleet.zones.move(name, "east");
  for (let left = dice.pick([1, 2, 3]); left > 0; left--) {
    await clock.advance(dice.durationMs(15_000));
    const [victim] = dice.chance(0.7) ? fleet.at(path) : dice.shuffled(fleet.within(path));
    await suffer(fleet, victim, ["crash", "stop", "fail", "pause"]);
  }
  fleet.network.setFaults({});
  await history.eventually("serves-offline", () => defectsOf(fleet, path), STABLE_MS);
  const [site] = fleet.at(path);
  if (site === undefined) return null;
  await expectService(fleet, site);
  return expectUntouched(fleet, site);
};

async function expectService(fleet: Fleet, site: Member): Promise<void> {
  const call = (from: Member, to: Member): void => {
    from.node.call(to.plan.path, "syncVersion", null, { timeoutMs: 900 }).catch((error: unknown) => {
      fleet.history.breaks("serves-offline", `${from.name} cannot call ${to.name}: ${String(error)}`);
    });
  };
  for (const member of fleet.within(site.plan.path)) {
    call(site, member);
    call(member, site);
  }
  await fleet.clock.advance(1_000);
}

/** Two copies of the site are cut off, each with some of the children. The links return in any order. */
export const twoCopies: Scenario = async (fleet, site) => {
  const { dice, history, clock, zones } = fleet;
  const { path } = site.plan;
  await split(fleet, site);
  const copies = fleet.at(path);
  const checkEpochs = expectSurvivorAbove(fleet, copies);
  const surplus = (): string[] => (fleet.at(path).length > 1 ? [`both copies of ${path} still run`] : []);
  for (const link of dice.shuffled(ZONE_LINKS)) {
    zones.repair(link);
    if (dice.chance(0.3)) await suffer(fleet, dice.pick(copies), ["pause", "hold", "fail"]);
    if (dice.chance(0.6)) await clock.advance(dice.durationMs(15_000));
    const canMeet = link === "east-west" && fleet.network.faults.drop === 0;
    if (canMeet && dice.chance(0.3)) await history.eventually("one-copy", surplus);
  }
  await history.eventually("one-copy", surplus);
  return checkEpochs;
};

/** Leaves each copy with or without a grant, and with or without a session that it still believes in. */
async function split(fleet: Fleet, site: Member): Promise<void> {
  const { dice, clock, zones } = fleet;
  for (const { name } of fleet.machinesWithin(site.plan.path))
    zones.move(name, name === site.machine.name ? "east" : dice.pick(["east", "west"]));
  if (dice.chance(0.2)) await suffer(fleet, fleet.parentOf(site), ["crash", "stop"]);
  await clock.advance(dice.durationMs(15_000));
  const copy = fleet.install(site.plan, dice.pick(["hub", "west"]));
  await clock.advance(dice.durationMs(5_000));
  zones.move(copy.machine.name, "west");
  for (const member of dice.shuffled([site, copy, fleet.parentOf(site)]))
    if (dice.chance(0.35)) await suffer(fleet, member, ["crash", "crash", "stop", "fail", "pause"]);
  await clock.advance(dice.durationMs(20_000));
}

/** Z7. The survivor can only outrank an epoch of which it hears, so the loser's last message must be able to reach it. */
function expectSurvivorAbove(fleet: Fleet, copies: readonly Member[]): () => void {
  let heardEpoch = "";
  for (const loser of copies) {
    const noteLoss = (): void => {
      const isConnected = copies.every(({ machine }) => fleet.zones.areConnected(machine.name, loser.machine.name));
      if (isConnected && fleet.network.faults.drop === 0) heardEpoch = loser.node.epoch;
    };
    loser.node.on("node.fenced", noteLoss);
    loser.node.on("node.ended", ({ reason }) => {
      const isHandover = reason === "shutdown";
      if (isHandover) noteLoss();
    });
  }
  return () => {
    for (const { node, name } of copies.filter(isRunning))
      if (node.epoch <= heardEpoch)
        fleet.history.breaks("two-epochs", `${name} stays at ${node.epoch}, and the loser had ${heardEpoch}`);
  };
}

/** Two copies boot, and one stalls. By the time that it reads the other's claims, a parent may have come and gone. */
export const bootRace: Scenario = async (fleet, site) => {
  const { dice, clock, zones } = fleet;
  const { path } = site.plan;
  const zone = dice.pick(["hub", "east"]);
  const moveSite = (to: Zone): void => fleet.machinesWithin(path).forEach(({ name }) => zones.move(name, to));
  moveSite(zone);
  await suffer(fleet, site, ["crash"]);
  await clock.advance(dice.durationMs(200));
  fleet.install(site.plan, zone);
  await clock.advance(dice.pick([0, dice.durationMs(400)]));
  const resume = inject(fleet, dice.pick(fleet.at(path)), dice.pick(["pause", "pause", "hold", "fail", "disconnect"]));
  moveSite("hub");
  await clock.advance(dice.durationMs(5_000));
  if (dice.chance(0.6)) moveSite("east");
  await clock.advance(dice.durationMs(40_000));
  fleet.history.note("the fault ends");
  resume();
  await clock.advance(dice.durationMs(5_000));
  return null;
};

/** Ancestors of the site are stopped, restarted by their supervisors, fail or crash. */
export const ancestorsGo: Scenario = async (fleet, site) => {
  const { dice, clock } = fleet;
  const check = expectUntouched(fleet, site);
  for (let left = dice.pick([1, 2, 3]); left > 0; left--) {
    const ancestors = fleet.within("hq").filter((each) => each !== site && isWithin(site.plan.path, each.plan.path));
    await suffer(fleet, dice.shuffled(ancestors)[0], ["stop", "stop", "crash", "fail"]);
    await clock.advance(dice.durationMs(5_000));
  }
  return check;
};

/** The site is switched off, sometimes for longer than a parent remembers an ordinary child. */
export const absence: Scenario = async (fleet, site) => {
  const { dice, clock, history } = fleet;
  const id = lastToken(site.plan.path);
  const parent = fleet.parentOf(site);
  const boot = inject(fleet, site, dice.pick(["stop", "crash"]));
  await clock.advance(dice.chance(0.25) ? LONG_ABSENCE_MS : 30_000);
  // A supervised parent fails and is replaced once its only declared child is dead.
  if (parent !== undefined && isRunning(parent)) {
    const child = parent.node.child(id);
    if (!String(child?.reported).startsWith(`${site.name} `) || parent.node.state === "SYNCHRONIZED")
      history.breaks(
        "remembered",
        `${parent.name} is ${parent.node.state}, and has ${JSON.stringify(child)} for ${id}`,
      );
    else if (dice.chance(0.3)) retire(fleet, parent, id);
  }
  boot();
  return null;
};

function retire({ history }: Fleet, { node, name }: Member, id: string): void {
  node.deleteChild(id);
  if (node.child(id) !== undefined) history.breaks("remembered", `${name} keeps ${id} after deleteChild`);
}

/** Faults of every kind overlap all over the fleet, one at a time on each machine. */
export const storm: Scenario = async (fleet) => {
  const { dice, clock, zones } = fleet;
  const harmed = new Set<Machine>();
  for (let left = 10; left > 0; left--) {
    await clock.advance(dice.durationMs(4_000));
    const victim = dice.shuffled(fleet.within("hq")).find(({ machine }) => !harmed.has(machine));
    if (victim === undefined) continue;
    if (dice.chance(0.3)) zones.move(victim.machine.name, dice.pick(["hub", "east"]));
    harmed.add(victim.machine);
    const end = inject(fleet, victim, dice.pick(["crash", "stop", "fail", "pause", "disconnect", "hold"]));
    clock.setTimeout(() => {
      fleet.history.note(`the fault of ${victim.name} ends`);
      end();
      harmed.delete(victim.machine);
    }, dice.durationMs(20_000));
  }
  await clock.runUntil(() => harmed.size === 0, { withinMs: 20_000 });
  return null;
};
