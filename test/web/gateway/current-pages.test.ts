/**
 * A page that says `connected` is current. Random mounts, events, deletions, hidden tabs, cuts, moves and failing
 * functions alternate with quiet times, in which every page is compared with what has really happened.
 */
import { expect, it } from "vitest";
import type { ActorClient, RemoteActor } from "../../../src/browser.js";
import { simulatedSite, type Site } from "./simulated-site.js";

const SEEDS = Number(process.env["SEEDS"] ?? 6);
const FROM = Number(process.env["SEED"] ?? 1);
const IDS = ["a", "b", "c", "d"];
const SKEWS_MS = [0, 0, 2_000, -2_000, 3_600_000, -3_600_000];
/** Longer than the longest backoff and a hidden tab's pause together. */
const QUIET_MS = 25_000;

class Mount {
  readonly heard: string[] = [];
  readonly positions = new Set<string>();
  gaps = 0;
  readonly unmount: () => void;

  constructor(
    readonly client: ActorClient,
    readonly ref: RemoteActor,
    /** Every event from this wall time on is owed to the listener. */
    public owedFromMs: number,
  ) {
    const subscriptions = [
      ref.subscribe(() => {}),
      ref.on(
        "*",
        ({ text }, { run, offset }) => {
          this.heard.push(text as string);
          this.positions.add(`${run} ${offset}`);
        },
        { onGap: () => this.gaps++ },
      ),
    ];
    this.unmount = () => subscriptions.forEach(({ unsubscribe }) => unsubscribe());
  }
}

class Run {
  readonly #site: Site;
  readonly #clients: readonly ActorClient[];
  readonly #mounts = new Set<Mount>();
  #texts = 0;
  #mayHaveGaps = false;

  constructor(site: Site) {
    this.#site = site;
    this.#clients = [1, 2].map(() => site.connect({ onError: () => {} }));
  }

  async act(): Promise<void> {
    const site = this.#site;
    const id = this.#pick(IDS);
    const client = this.#pick(this.#clients);
    const text = `#${++this.#texts}`;
    const attempt = (call: Promise<unknown>): void => void call.catch(() => {});
    const mount = (): Mount => {
      const made = new Mount(client, client.ref("room", id, { create: site.random() < 0.5 }), site.clock.wallNow());
      this.#mounts.add(made);
      return made;
    };
    const actions: readonly (readonly [weight: number, action: () => unknown])[] = [
      [3, mount],
      [2, () => mount().ref.send({ type: "ring", text })],
      [4, () => this.#unmount()],
      [2, () => client.ref("room", id).send({ type: "bump" })],
      [6, () => attempt(site.rooms.send(id, { type: "ring", text }))],
      [3, () => attempt(site.rooms.send(id, { type: "talk", text }))],
      [3, () => attempt(site.rooms.send(id, { type: "bump" }))],
      [1, () => attempt(site.rooms.send(id, { type: "finish" }))],
      [2, () => attempt(site.rooms.delete(id))],
      [4, () => attempt(site.rooms.create(id, { id }))],
      [2, () => site.setHidden(site.random() < 0.5)],
      [3, () => site.cut(this.#pick([0, 0, 500, 5_000]))],
      [
        2,
        () =>
          (site.failures[this.#pick(["authenticate", "allow", "context", "input"] as const)] = this.#pick([1, 1, 3])),
      ],
      [0.2, () => this.#excuse(() => site.moveActors())],
      [0.1, () => this.#excuse(() => site.cut(120_000))],
    ];
    let draw = site.random() * actions.reduce((sum, [weight]) => sum + weight, 0);
    await actions.find(([weight]) => (draw -= weight) < 0)?.[1]();
    await site.pass(this.#pick([0, 2, 10, 30, 100, 1_000, 4_000]));
  }

  /** Lets all become quiet. Returns the mounts, and whether a gap was possible since the last call. */
  async settle(): Promise<{ mounts: Mount[]; mayHaveGaps: boolean }> {
    const site = this.#site;
    await site.pass(Math.max(0, site.state.downUntilMs - site.clock.now()));
    Object.assign(site.failures, { authenticate: 0, allow: 0, context: 0, input: 0 });
    await site.pass(QUIET_MS);
    const mayHaveGaps = this.#mayHaveGaps;
    this.#mayHaveGaps = false;
    return { mounts: [...this.#mounts], mayHaveGaps };
  }

  #unmount(): void {
    const mount = this.#pick([...this.#mounts]) as Mount | undefined;
    mount?.unmount();
    this.#mounts.delete(mount as Mount);
  }

  #excuse(action: () => unknown): unknown {
    this.#mayHaveGaps = true;
    return action();
  }

  #pick<Value>(values: readonly Value[]): Value {
    return values[Math.floor(this.#site.random() * values.length)] as Value;
  }
}

async function expectCurrent(site: Site, mount: Mount, mayHaveGaps: boolean): Promise<void> {
  const { id } = mount.ref;
  const stored = await site.settle(site.rooms.get(id));
  const { status, revision, context, error } = mount.ref.getSnapshot();
  expect({ id, connection: mount.client.status }).toEqual({ id, connection: "connected" });
  if (stored === null) expect({ id, code: error?.code }).toEqual({ id, code: "ACTOR_NOT_FOUND" });
  else
    expect([id, status, revision, context["count"]]).toEqual([
      id,
      stored.status,
      stored.revision,
      stored.context.count,
    ]);

  const owed = site.emissions.filter((each) => each.id === id && each.atMs > mount.owedFromMs);
  const missed = owed.filter(({ text }) => !mount.heard.includes(text));
  if (!mayHaveGaps) expect({ id, gaps: mount.gaps }).toEqual({ id, gaps: 0 });
  // A move starts a run again, and the listener sees that by the new run.
  if (mount.gaps === 0) expect(missed).toEqual([]);
  expect(mount.heard).toHaveLength(mount.positions.size);
  const rung = site.emissions.filter((each) => /\d$/.test(each.text) && mount.heard.includes(each.text));
  expect(mount.heard.filter((text) => /\d$/.test(text))).toEqual(rung.map(({ text }) => text));
  mount.gaps = 0;
  mount.owedFromMs = site.clock.wallNow();
}

// oxlint-disable-next-line vitest/expect-expect -- expectCurrent makes the assertions
it.each(Array.from({ length: SEEDS }, (_, place) => FROM + place))(
  "keeps connected pages current (replay with SEED=%i SEEDS=1)",
  async (seed) => {
    const site = await simulatedSite({ seed, skewMs: SKEWS_MS[seed % SKEWS_MS.length] ?? 0 });
    const run = new Run(site);
    for (let round = 0; round < 5; round++) {
      for (let count = 0; count < 40; count++) await run.act();
      const { mounts, mayHaveGaps } = await run.settle();
      for (const mount of mounts) await expectCurrent(site, mount, mayHaveGaps);
    }
  },
);
