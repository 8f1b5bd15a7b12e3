/** What the end or the silence of a replica does to the asks of its live actors, in virtual time. */
import { expect, it } from "vitest";
import { actorKind, actors } from "../../../src/actors.js";
import { liveKind, sendToActor } from "../../../src/app.js";
import { ask } from "../../../src/index.js";
import { type Args, askerOf, HOUR_MS, receiverOf } from "./kit.js";
import { Fleet, type Process } from "../../app/fleet.js";

const clerk = liveKind("clerk", receiverOf([]));
const pass = { actions: sendToActor(clerk, "bob", ({ event }: Args) => ({ ...event, type: "keep" }) as never) };
const desk = liveKind("desk", receiverOf([], { pass }));
const release = { type: "release", answer: "late" };

async function start() {
  const fleet = new Fleet();
  const [root, caller, host] = await fleet.startThree();
  const got: unknown[] = [];
  await fleet.within(1_000, host.app.live.of(desk).start("ann"));
  const askAnn = async (type: string): Promise<void> => {
    const asked = caller.app.live.of(desk).ask("ann", { type } as never, { timeoutMs: HOUR_MS });
    void asked.then(
      (answer) => got.push(answer),
      (error: unknown) => got.push(error),
    );
    await fleet.world.run(1_000);
  };
  const kill = ({ host: killed }: Process): void => {
    killed.kill();
    fleet.evidence.set(killed, "exited");
  };
  return { fleet, root, caller, host, got, askAnn, kill };
}

it.each(["live", "durable"])("fails the ask of a %s actor once the exit is proved", async (kind) => {
  const { fleet, caller, host, got, kill } = await start();
  const machine = askerOf(ask(desk), got);
  const go = { type: "go", input: { id: "ann", event: { type: "keep" }, timeoutMs: HOUR_MS } };
  if (kind === "live") {
    const asker = await fleet.within(1_000, caller.app.live.of(liveKind("visitor", machine)).start("one"));
    await fleet.within(1_000, asker.send(go));
  } else {
    const [buyer, all] = [actorKind("buyer", machine), actors(caller.app.node)];
    await fleet.within(5_000, all.host([buyer], { state: fleet.actors }));
    await fleet.within(5_000, all.of(buyer).create("one"));
    await fleet.within(1_000, all.of(buyer).send("one", go));
  }
  await fleet.world.run(1_000);
  kill(host);
  await fleet.world.until(() => got.length > 0, { withinMs: 3_000 });
  expect(got).toEqual(["ASK_FAILED"]);
});

it("keeps an ask while the host is only silent, although the root no longer lists it", async () => {
  const { fleet, caller, host, got, askAnn } = await start();
  await askAnn("keep");
  fleet.evidence.set(host.host, "closed");
  host.host.pause();
  await fleet.world.run(20_000);
  expect(await fleet.within(5_000, caller.app.live.of(desk).get("ann"))).toBeNull();
  await fleet.world.run(5_000);
  expect(got).toEqual([]);
});

it("keeps an ask that was passed on when its first receiver's replica stops in order", async () => {
  const { fleet, root, host, got, askAnn } = await start();
  const bob = await fleet.within(1_000, root.app.live.of(clerk).start("bob"));
  await askAnn("pass");
  await fleet.within(10_000, host.app.stop());
  await fleet.world.run(5_000);
  await fleet.within(1_000, bob.send(release));
  await fleet.world.run(1_000);
  expect(got).toEqual(["late"]);
});

it("keeps an ask when another replica exits", async () => {
  const { fleet, root, host, got, askAnn, kill } = await start();
  await askAnn("keep");
  kill(root);
  await fleet.world.run(10_000);
  await fleet.within(1_000, host.app.live.of(desk).send("ann", release));
  await fleet.world.run(1_000);
  expect(got).toEqual(["late"]);
});
