/** Makes the parents of a fleet publish documents, and judges what their children get. */
import { lastToken, parentPath } from "../../../src/tree/protocol/path.js";
import { type Fleet, type Member, PAYLOAD_BYTES_MAX } from "./fleet.js";
import { childrenOf } from "./plan.js";

/** There are few prices, so that a document often stays the same or returns to an earlier value. */
const PRICES = [1, 2] as const;
const ENTRIES = [...PRICES, ...PRICES, ...PRICES, "throws", "tooLarge"] as const;

interface Publication {
  readonly version: number;
  /** What the function does for each child's path. */
  readonly entries: Map<string, (typeof ENTRIES)[number]>;
  /** The latest document that was made for each child's path. */
  readonly made: Map<string, string>;
}

export class Documents {
  readonly #fleet: Fleet;
  readonly #published = new Map<Member, Publication>();
  readonly #arrivals = new Map<Member, number>();

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
    fleet.observers.push((member) => this.#watch(member));
  }

  /** Publishes a document for all or for each, or changes what the function will return at the next session. */
  change(parent: Member): void {
    const { dice } = this.#fleet;
    const entries = this.#published.get(parent)?.entries;
    if (dice.chance(0.2)) return this.#publishShared(parent);
    if (entries === undefined || dice.chance(0.7)) return void this.#publishOwn(parent);
    for (const [path, entry] of entries) if (typeof entry === "number") entries.set(path, dice.pick(PRICES));
  }

  /** Yields each child in the subtree that lacks its latest document. */
  *differences(top: string): Generator<string> {
    for (const parent of this.#fleet.within(top)) {
      const publication = this.#published.get(parent);
      if (publication === undefined) continue;
      for (const child of this.#receiversOf(parent)) {
        const address = this.#addressOf(child);
        if (typeof publication.entries.get(address) === "string") continue;
        const expected = `${publication.version} ${publication.made.get(address)}`;
        if (heldBy(child) !== expected) yield `${child.name} has "${heldBy(child)}" instead of "${expected}"`;
      }
    }
  }

  /** Publishes twice without faults, and judges exactly what the second version does at each child. */
  async probe(parent: Member): Promise<void> {
    const { clock, history } = this.#fleet;
    const first = this.#publishOwn(parent);
    await clock.advance(500);
    const second = this.#publishOwn(parent);
    const verdicts = this.#receiversOf(parent).map((child) => this.#expect(parent, child, first, second));
    await clock.advance(1_000);
    for (const judge of verdicts) judge();
    for (const difference of this.differences(parent.plan.path)) history.breaks("own-document", difference);
  }

  #expect(parent: Member, child: Member, first: Publication, { version, entries }: Publication): () => void {
    const { history } = this.#fleet;
    const address = this.#addressOf(child);
    const id = lastToken(address);
    const held = heldBy(child);
    const arrivals = this.#arrivals.get(child);
    let ranWith: unknown = null;
    const command = parent.node.command(id, "syncVersion", null, { minSyncVersion: version, timeoutMs: 800 });
    void command.then(
      (result) => (ranWith = result),
      () => {},
    );
    return () => {
      const hasFailed = typeof entries.get(address) === "string";
      const isCounted = parent.node.child(id)?.status?.syncVersion === version;
      if (hasFailed && (isCounted || heldBy(child) !== held))
        history.breaks("failed-document", `${child.name} went from "${held}" to "${heldBy(child)}"`);
      if (entries.get(address) === first.entries.get(address) && this.#arrivals.get(child) !== arrivals)
        history.breaks("unchanged-document", `${child.name} was sent "${held}" again`);
      if (ranWith !== (hasFailed ? null : version))
        history.breaks("sync-before-run", `a command for version ${version} at ${child.name} gave ${String(ranWith)}`);
    };
  }

  #watch(member: Member): void {
    member.node.on("sync.received", ({ document }) => {
      this.#arrivals.set(member, (this.#arrivals.get(member) ?? 0) + 1);
      const [address] = String(document).split(" ");
      if (address === "all" || address === this.#addressOf(member)) return;
      this.#fleet.history.breaks("own-document", `${member.name} got the document of ${address}`);
    });
    this.change(member);
  }

  #publishShared(parent: Member): void {
    const { dice, plans } = this.#fleet;
    const document = `all ${dice.pick(PRICES)}`;
    const made = new Map(childrenOf(plans, parent.plan.path).map(({ path }) => [path, document]));
    this.#published.set(parent, { version: parent.node.synchronize(document), entries: new Map(), made });
  }

  #publishOwn(parent: Member): Publication {
    const { dice, plans } = this.#fleet;
    const entries = new Map(childrenOf(plans, parent.plan.path).map(({ path }) => [path, dice.pick(ENTRIES)]));
    const made = new Map<string, string>();
    const version = parent.node.synchronize((id) => {
      const path = `${parent.plan.path}.${id}`;
      const entry = entries.get(path);
      if (entry === "throws") throw new Error("a simulated fault");
      if (entry === "tooLarge") return new Uint8Array(PAYLOAD_BYTES_MAX);
      made.set(path, `${path} ${entry}`);
      return made.get(path);
    });
    const publication = { version, entries, made };
    this.#published.set(parent, publication);
    return publication;
  }

  #receiversOf({ plan }: Member): Member[] {
    return this.#fleet.within(plan.path).filter((member) => parentPath(this.#addressOf(member)) === plan.path);
  }

  /** The path whose document the member gets: its pool's, or its own. */
  #addressOf({ plan }: Member): string {
    const parent = this.#fleet.plans.find(({ path }) => path === parentPath(plan.path));
    return parent?.kind === "pool" ? parent.path : plan.path;
  }
}

function heldBy({ node: { synced } }: Member): string {
  return `${synced?.version} ${String(synced?.document)}`;
}
