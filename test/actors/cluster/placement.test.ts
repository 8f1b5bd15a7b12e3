import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { type HostEntry, ownersOf, rejectionOf } from "../../../machines/actors/hosts.js";
import { floorsToReport, placeShards, shardOf } from "../../../machines/actors/placement.js";
import { compareVersions } from "../../../machines/actors/versions.js";

const SHARDS = 64;

function host(path: string, fields: Partial<HostEntry> = {}): HostEntry {
  const state = { identity: "db", isVolatile: false, isCentral: true, shards: SHARDS };
  const report = { boot: path, epoch: [1], version: "1", leaseMs: 1_000, isEligible: true, claims: [], floors: [] };
  return { path, phase: "serving", ...state, ...report, ...fields };
}

function place(hosts: readonly HostEntry[]): readonly string[] {
  return placeShards(hosts, SHARDS, compareVersions);
}

/** Lets each host claim what it is given and report its floors, until nothing changes. */
function settle(start: readonly HostEntry[]): readonly HostEntry[] {
  let hosts = start;
  for (let round = 0; round < 10; round++) {
    const [placement, floors] = [place(hosts), floorsToReport(hosts, SHARDS, compareVersions)];
    const next = hosts.map((each) => ({
      ...each,
      floors,
      claims: placement.flatMap((path, shard) => (path === each.path ? [[shard, 1] as const] : [])),
    }));
    if (JSON.stringify(next) === JSON.stringify(hosts)) return hosts;
    hosts = next;
  }
  throw new Error("the placement does not settle");
}

const paths = fc.uniqueArray(fc.stringMatching(/^[a-z]{1,8}$/), { minLength: 1, maxLength: 12 });

describe("shardOf", () => {
  it("keeps its values, which stored actors depend on", () => {
    expect(["o-17", "a", "Zürich", "user/1000000"].map((id) => shardOf(id, 64))).toMatchInlineSnapshot(`
      [
        49,
        51,
        0,
        27,
      ]
    `);
  });
});

describe("placeShards", () => {
  it("gives each host a fair share, in whatever order they are listed", () => {
    fc.assert(
      fc.property(paths, (names) => {
        const placement = place(names.map((name) => host(name)));
        const loads = names.map((name) => placement.filter((path) => path === name).length);
        expect(Math.max(...loads) - Math.min(...loads)).toBeLessThanOrEqual(1);
        expect(place(names.toReversed().map((name) => host(name)))).toEqual(placement);
      }),
    );
  });

  it("moves few shards when a fifth host joins", () => {
    const four = ["a", "b", "c", "d"].map((name) => host(name));
    const [before, after] = [place(four), place([...four, host("e")])];
    expect(after.filter((path, shard) => path !== before[shard]).length).toBeLessThan(SHARDS / 3);
  });

  it("gives nothing to a host that drains", () => {
    expect(new Set(place([host("a", { isEligible: false }), host("b")]))).toEqual(new Set(["b"]));
    expect(place([host("a", { isEligible: false })])).toEqual([]);
  });

  it("never moves a shard back to an older version during a rolling deploy", () => {
    fc.assert(
      fc.property(paths, (names) => {
        let hosts = settle(names.map((name) => host(name)));
        const upgraded = new Set<number>();
        const check = (): void => {
          for (const [shard, owner] of ownersOf(hosts, SHARDS).entries()) {
            if (owner?.host.version === "2") upgraded.add(shard);
            else expect(upgraded.has(shard)).toBe(false);
          }
        };
        for (const name of names) {
          hosts = settle([...hosts, host(`new-${name}`, { version: "2" })]);
          check();
          hosts = settle(hosts.filter(({ path }) => path !== name));
          check();
        }
        expect(Math.max(...hosts.map(({ claims }) => claims.length))).toBe(Math.ceil(SHARDS / names.length));
      }),
      { numRuns: 8 },
    );
  });

  it("gives a first newer host only its share, and the older hosts everything once it is gone", () => {
    const hosts = settle([...settle([host("a"), host("b"), host("c")]), host("d", { version: "2" })]);
    expect(hosts.map(({ claims }) => claims.length)).toEqual([16, 16, 16, 16]);
    expect(place(hosts.slice(0, 3))).not.toContain("");
  });
});

describe("rejectionOf", () => {
  it.each([
    [null, host("b"), true],
    ["notHosting", host("b"), false],
    ["otherState", host("b", { identity: "other" }), true],
    ["volatile", host("b", { identity: "other", isVolatile: true }), true],
    [null, host("a", { boot: "next", epoch: [3], identity: "other" }), false],
    ["superseded", host("a", { boot: "former", epoch: [1] }), true],
  ] as const)("returns %s", (conflict, newcomer, isHosting) => {
    expect(rejectionOf(newcomer, [host("a", { epoch: [2] })], isHosting)?.conflict ?? null).toBe(conflict);
  });
});
