/**
 * Every path that xstate/graph derives from the drawn lock, driven by real causes: after each step the lock is, for its
 * owner, what the machine says.
 */
import { getSimplePaths } from "xstate/graph";
import { describe, expect, it } from "vitest";
import { type LockEvent, lockMachine, type LockState, lockTable } from "../../../machines/locks/lock.js";
import { edgesOf, eventsOf } from "../definition.js";
import { same } from "../log-host.js";
import { Locks } from "./kit.js";

const LOCK_DELAY_MS = 100;

/** One owner, whose lock somebody else may have; it goes on under a new lease when its own has ended. */
class Owner {
  readonly #locks = new Locks({ lockDelayMs: LOCK_DELAY_MS });
  #incarnation = 0;
  #othersToken = 0;
  /** What the owner knows: it is told by answers and notices, whose types are the machine's events. */
  state: LockState = "unlocked";

  get #name(): string {
    return `owner${this.#incarnation}`;
  }

  take(event: LockEvent["type"]): void {
    this.#cause[event]();
    this.state = lockTable[this.state][event] ?? this.state;
  }

  readonly #cause: Readonly<Record<LockEvent["type"], () => void>> = {
    "lock.granted": () => {
      const isWaiting = this.state === "queued";
      if (isWaiting) this.#makeWay();
      const told = isWaiting ? this.#locks.told(this.#name)[0] : this.#locks.acquire(this.#name, "x");
      same(typeOf(told), "lock.granted");
    },
    "lock.queued": () => {
      this.#othersToken = this.#locks.hold("other", "x");
      same(typeOf(this.#locks.acquire(this.#name, "x", 10)), "lock.queued");
    },
    "lock.withdrawn": () => {
      this.#locks.pass(10);
      same(typeOf(this.#locks.told(this.#name)[0]), "lock.withdrawn");
      this.#makeWay();
    },
    // The owner's own word: the host does not know of it yet.
    "lock.released": () => {},
    "lease.ended": () => {
      this.#locks.leave(this.#name);
      this.#incarnation += 1;
      if (this.state === "queued") this.#makeWay();
    },
    "lock.freed": () => {
      if (this.state === "expired") this.#locks.pass(LOCK_DELAY_MS);
      else this.#releaseAll();
      same(this.#locks.see("x"), " | ");
    },
  };

  #makeWay(): void {
    this.#locks.release("other", { name: "x", token: this.#othersToken });
  }

  #releaseAll(): void {
    const [holder] = this.#locks.describe("x").holders;
    for (let left = holder?.count ?? 0; left > 0; left -= 1) {
      this.#locks.release(this.#name, { name: "x", token: holder?.token ?? 0 });
    }
  }

  /** What the host would say. */
  get seen(): readonly LockState[] {
    const { holders, queue } = this.#locks.describe("x");
    if (queue.some(({ lease }) => lease === this.#name)) return ["queued"];
    if (holders.some(({ isExpired, lease }) => isExpired && lease.startsWith("owner"))) return ["expired"];
    return holders.some(({ lease }) => lease === this.#name) ? ["locked", "released"] : ["unlocked"];
  }
}

function typeOf(told: { readonly type: string } | string | undefined): string | undefined {
  return typeof told === "object" ? told.type : told;
}

describe("a lock follows its machine", () => {
  const types = eventsOf(lockMachine);
  const paths = getSimplePaths(lockMachine, { events: types.map((type) => ({ type }) as LockEvent) });
  const walked = new Set<string>();

  /** From each path's end, each event that the machine takes there. */
  const walks = paths.flatMap((path) => {
    const way = path.steps.map(({ event }) => event.type).filter((type) => types.includes(type));
    const next = Object.keys(lockTable[path.state.value]) as LockEvent["type"][];
    return next.map((event) => [...way, event] as readonly LockEvent["type"][]);
  });

  it.each(walks.map((walk) => [walk.join(", "), walk] as const))("%s", (_, walk) => {
    const owner = new Owner();
    for (const event of walk) {
      walked.add(`${owner.state} ${event} 0`);
      owner.take(event);
      expect(owner.seen).toContain(owner.state);
    }
  });

  it("along every transition", () => {
    expect(edgesOf(lockMachine).filter(({ id }) => !walked.has(id))).toEqual([]);
  });
});
