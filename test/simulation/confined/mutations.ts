/** Known bugs of the option `confine`. */
import type { Mutation } from "../mutations/mutation.js";

export const CONFINED_MUTATIONS: readonly Mutation[] = [
  {
    name: "inner-grant-only",
    bug: "of nested grants, only the innermost applies",
    edits: [
      {
        file: "src/root/confined/confined-host.ts",
        find: "scopes: [scope, ...outer.scopes]",
        replace: "scopes: [scope]",
      },
    ],
    withinSeeds: 60,
  },
  {
    name: "exact-name-as-prefix",
    bug: "an exact name grants every name that begins with it",
    edits: [
      {
        file: "machines/grants/grant.ts",
        find: "patterns.includes(name) ||",
        replace: "patterns.some((each) => name.startsWith(each)) ||",
      },
    ],
    withinSeeds: 60,
  },
  {
    name: "unlisted-handler-runs",
    bug: "a child may request any handler of its ancestors",
    edits: [
      {
        file: "machines/grants/call-rules.ts",
        find: 'return refuseUnlisted(scope, "requests", "request", name);',
        replace: "return null;",
      },
    ],
    withinSeeds: 60,
  },
  {
    name: "withdrawn-grant-stays",
    bug: "a lease keeps its locks and workers after their grant is withdrawn",
    edits: [
      {
        file: "src/root/confined/checked-leases.ts",
        find: "this.#grantsByLease.get(lease) === grants",
        replace: "this.#grantsByLease.has(lease)",
      },
    ],
    withinSeeds: 60,
  },
  {
    name: "believes-confined-accusation",
    bug: "a parent ends when a confined child says that it obeys another",
    edits: [
      {
        file: "src/tree/node/children/strangers.ts",
        find: "if (core.owner?.distrusts(id) !== false) return",
        replace: "if (false) return",
      },
    ],
    withinSeeds: 60,
  },
  {
    name: "believes-confined-announcement",
    bug: "a parent believes the newer epoch that a confined child announces",
    edits: [
      {
        file: "src/tree/node/children/admission.ts",
        find: " && this.#core.owner?.distrusts(id) === false",
        replace: "",
      },
    ],
    withinSeeds: 60,
  },
  {
    name: "misled-child-stays-out",
    bug: "an offer does not repeat the epoch that a misled child has seen",
    edits: [
      {
        file: "src/tree/node/children/admission.ts",
        find: "isMisled ? offer.seenEpoch : this.#core.epoch",
        replace: "this.#core.epoch",
      },
    ],
    withinSeeds: 60,
  },
  {
    name: "confining-roots-both-stay",
    bug: "two confining roots leave the verdict to children whom they do not believe",
    edits: [
      {
        file: "src/tree/node/children/rival-roots.ts",
        find: "if (core.options.confine !== null) return false;",
        replace: "",
      },
    ],
    withinSeeds: 60,
  },
  {
    name: "compared-keys-unchecked",
    bug: "a transaction may compare any key",
    edits: [
      {
        file: "machines/grants/store-access.ts",
        find: "[...compared, ...request.success",
        replace: "[...request.success",
      },
    ],
    withinSeeds: 60,
  },
  {
    name: "partly-granted-prefix",
    bug: "a list or watch needs only a part of its prefix granted",
    edits: [
      {
        file: "machines/grants/grant.ts",
        find: "prefix.startsWith(pattern.slice(0, -1)))",
        replace: '(prefix.startsWith(pattern.slice(0, -1)) || (prefix.endsWith("/") && pattern.startsWith(prefix))))',
      },
    ],
    withinSeeds: 60,
  },
  {
    name: "foreign-lease-kept-alive",
    bug: "a request that names another's lease keeps that lease alive",
    edits: [
      { file: "src/root/confined/confined-host.ts", find: "(scopes, foreignLease)", replace: "(scopes, () => null)" },
    ],
    withinSeeds: 60,
  },
  {
    name: "new-root-forgets-usage",
    bug: "a new root counts a child's items from zero",
    edits: [
      { file: "machines/grants/quotas.ts", find: "return index.namesByPath.get(path) ?? [];", replace: "return [];" },
    ],
    withinSeeds: 60,
  },
  {
    name: "bytes-unlimited",
    bug: "bytesMax is not enforced",
    edits: [
      {
        file: "machines/grants/quotas.ts",
        find: "moreBytes > 0 && usage.bytes",
        replace: "moreBytes < 0 && usage.bytes",
      },
    ],
    withinSeeds: 60,
  },
  {
    name: "freed-quota-stays-full",
    bug: "items that have gone still count against the quota",
    edits: [
      {
        file: "machines/grants/quotas.ts",
        find: " || exceededLimit(scope, usage, growth) !== null)",
        replace: ")",
      },
    ],
    withinSeeds: 60,
  },
  {
    name: "burst-not-queued",
    bug: "callsMax holds back no call",
    edits: [
      {
        file: "src/confinement/confinement.ts",
        find: "queue.callsMax = grant.callsMax *",
        replace: "queue.callsMax = Infinity *",
      },
    ],
    withinSeeds: 60,
  },
];
