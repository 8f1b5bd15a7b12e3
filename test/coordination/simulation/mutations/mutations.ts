/** Known bugs of hosts, their clients and the services' machines. */
import type { Mutation } from "../../../simulation/mutations/mutation.js";

const HOST = "src/root/host.ts";
const LEASES = "machines/leases/lease-tables.ts";

export const SERVICES_MUTATIONS: readonly Mutation[] = [
  {
    name: "no-grace",
    bug: "a new host ends leases that it has not heard of since it began",
    withinSeeds: 100,
    edits: [
      {
        file: HOST,
        find: "=> [name, leaseMs]));",
        replace: "=> [name, leaseMs / 1_000]));",
      },
    ],
  },
  {
    name: "no-excuse",
    bug: "a host that could hear nobody, or stood still, ends the leases of those who could not reach it",
    withinSeeds: 300,
    edits: [
      { file: HOST, find: "(isBack ? this.#leases.excuse(node.clock.now()) : undefined)", replace: "void isBack" },
      {
        file: "machines/log/lease-book.ts",
        find: "if (!hasStalled) this.#listenedMs += nowMs - this.#lookedMs;",
        replace: "this.#listenedMs += nowMs - this.#lookedMs;",
      },
    ],
  },
  {
    name: "renewed-from-memory",
    bug: "a host keeps leases without asking the log whether it still is the host",
    withinSeeds: 300,
    edits: [
      {
        file: HOST,
        find: "const renewed = await this.#port.term.decide(this.#decisions.renew({ ...renewal, wantedMs }, caller));",
        replace: "const renewed = { status: 'renewed', notices: [], leaseMs: wantedMs };\n        await null;",
      },
      { file: HOST, find: "if (!this.#isOpen || !isProgressing(this.#port.term)) return UNSURE;", replace: "" },
    ],
  },
  {
    name: "lease-from-answer",
    bug: "a client is sure of its lease from when the answer came, not from when it asked",
    withinSeeds: 300,
    edits: [
      {
        file: "src/coordination/client/host-calls.ts",
        find: "Unsure>, sentMs, isRepeated",
        replace: "Unsure>, sentMs: this.#node.clock.now(), isRepeated",
      },
    ],
  },
  {
    name: "lease-never-lost",
    bug: "a client that was not heard for its whole lease still believes that it holds what it held",
    withinSeeds: 100,
    edits: [
      {
        file: "machines/leases/held-lease.ts",
        find: "return leaseSureUntilMs(this.#provenMs, this.#leaseMs);",
        replace: "return leaseSureUntilMs(this.#provenMs, this.#leaseMs * 2);",
      },
    ],
  },
  {
    name: "applied-twice",
    bug: "a proposal that is sent again is decided again",
    withinSeeds: 20,
    edits: [
      {
        file: LEASES,
        find: 'if (outcome !== undefined) return { type: "known", outcome };',
        replace: "if (outcome !== undefined) return null;",
      },
    ],
  },
  {
    name: "outcomes-forgotten",
    bug: "a host forgets outcomes that its client has not heard",
    withinSeeds: 100,
    edits: [
      {
        file: LEASES,
        find: "if (Number(key) < knownBelow) changes.push",
        replace: "if (Number(key) < Infinity * knownBelow) changes.push",
      },
    ],
  },
  {
    name: "loss-unnoticed",
    bug: "a client goes on under its lease although the log has lost what it was told",
    withinSeeds: 300,
    edits: [
      { file: "src/coordination/client/used-lease.ts", find: "[this.#outcomes, this.#notices]", replace: "[0, 0]" },
    ],
  },
  {
    name: "given-up-and-held",
    bug: "a lock that is granted to somebody who has given up stays locked",
    withinSeeds: 100,
    edits: [
      {
        file: "src/coordination/locks/lock-wait.ts",
        find: "if (grant !== null) await this.#release(grant);",
        replace: "void grant;",
      },
    ],
  },
  {
    name: "dead-holder-keeps-locks",
    bug: "what a lease held is not given back when it ends",
    withinSeeds: 20,
    edits: [
      {
        file: "src/coordination/host/host-decisions.ts",
        find: "steps.left(tables, lease, facts)",
        replace: "steps.left(tables, `${lease}?`, facts)",
      },
    ],
  },
  {
    name: "readers-beside-writers",
    bug: "somebody reads while another one writes",
    withinSeeds: 20,
    edits: [
      {
        file: "machines/locks/book.ts",
        find: 'return one === "write" || other === "write";',
        replace: 'return one === "write" && other === "write";',
      },
    ],
  },
  {
    name: "grants-not-repeated",
    bug: "a client that missed a notice is never told again",
    withinSeeds: 100,
    edits: [
      { file: "src/coordination/host/messenger.ts", find: ".catch(codeOf);", replace: ".catch(() => true);" },
      {
        file: "src/coordination/client/used-lease.ts",
        find: "this.tell(answer.notices);",
        replace: "",
      },
    ],
  },
  {
    name: "barrier-one-too-early",
    bug: "a barrier opens although one is missing",
    withinSeeds: 20,
    edits: [
      {
        file: "machines/barriers/gates.ts",
        find: "return reaches(least, arrived, expected);",
        replace: "return reaches(least, arrived + 1, expected);",
      },
    ],
  },
  {
    name: "early-release-missed",
    bug: "who hears of a barrier's end before the answer to its arrival waits for ever",
    withinSeeds: 100,
    edits: [
      {
        file: "src/coordination/barriers/barriers.ts",
        find: "if (this.#unanswered > 0) this.#early.set(generation, notice);",
        replace: "",
      },
    ],
  },
  {
    name: "two-leaders",
    bug: "who withdraws from an election ends the leadership of another",
    withinSeeds: 20,
    edits: [
      {
        file: "machines/elections/elections.ts",
        find: "if (leader === null || keyOf(leader) !== keyOf(who)) return;",
        replace: "if (leader === null) return;",
      },
    ],
  },
  {
    name: "compares-nothing",
    bug: "a transaction writes although somebody else has written since",
    withinSeeds: 20,
    edits: [
      {
        file: "machines/store/store.ts",
        find: "compare.every((each) => holds(ledger, each));",
        replace: "compare.every((each) => holds(ledger, each) || true);",
      },
    ],
  },
  {
    name: "watch-with-gaps",
    bug: "a watch goes on after pushes that it has missed",
    withinSeeds: 100,
    edits: [
      {
        file: "src/coordination/store/store-watch.ts",
        find: "if (this.#isBehind || (push !== undefined && push.after > revision))",
        replace: "if (this.#isBehind)",
      },
    ],
  },
];
