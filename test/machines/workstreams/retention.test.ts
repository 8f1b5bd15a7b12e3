/** How long ended groups are kept, and that `open` deletes no unmerged files. */
import { expect, it } from "vitest";
import type { WorkstreamsOptions } from "../../../machines/workstreams/requests.js";
import { resolveGroupOptions, toStreamWishes } from "../../../src/workstreams/group-options.js";
import { GroupHost } from "./kit.js";

const HOUR_MS = 3_600_000;
const WEEK_MS = 168 * HOUR_MS;
const OPTIONS = { target: "/srv/shop", streams: [{ id: "a" }] };

const ENDINGS = {
  "a failed merge": (host: GroupHost) => {
    host.finish("a");
    host.doChores(({ kind }) => kind === "merge", "the disk is full");
  },
  "a failure after a save": (host: GroupHost) => {
    host.act("a", "attempt.save", { partial: 1, changes: "a.1", read: 0, isCheckpoint: false });
    host.fail("a", { isFinal: true });
  },
  "a failure without files": (host: GroupHost) => host.fail("a", { isFinal: true }),
  "a cancellation": (host: GroupHost) => {
    host.act("a", "attempt.save", { partial: 1, changes: "a.1", read: 0, isCheckpoint: false });
    host.cancel();
    host.act("a", "attempt.end", { end: { kind: "stopped" } });
  },
};

function endedBy(ending: keyof typeof ENDINGS, limits?: WorkstreamsOptions): GroupHost {
  const host = new GroupHost(OPTIONS, limits);
  host.begin("a");
  ENDINGS[ending](host);
  return host;
}

const namesAt = (host: GroupHost) => host.say("", "group.list", {}).map(({ name }) => name);

function open(host: GroupHost, name: string, streams = toStreamWishes(OPTIONS.streams)) {
  return host.say("boss", "group.open", {
    name,
    settings: resolveGroupOptions(OPTIONS),
    streams,
    hasDefaultRetries: true,
  });
}

it.each<[keyof typeof ENDINGS, WorkstreamsOptions, number]>([
  ["a failed merge", {}, WEEK_MS],
  ["a failure after a save", {}, WEEK_MS],
  ["a failure without files", {}, HOUR_MS],
  ["a cancellation", {}, HOUR_MS],
  ["a failed merge", { endedMs: 5_000 }, 5_000],
  ["a failed merge", { endedMs: 5_000, failedMs: 9_000_000 }, 9_000_000],
  ["a failed merge", { failedMs: 5_000 }, 5_000],
])("keeps a group after %s, with the limits %j, for %i ms", (ending, limits, keptMs) => {
  const host = endedBy(ending, limits);
  host.pass(keptMs - 1);
  expect(namesAt(host)).toEqual(["g"]);
  host.pass(1);
  expect(namesAt(host)).toEqual([]);
});

it("says where the files are, and merges them days later", () => {
  const host = endedBy("a failed merge");
  const { sinceMs, keptFiles } = host.status;
  expect(keptFiles).toEqual({ folder: `/srv/shop/.workstreams/${host.group}`, untilMs: sinceMs + WEEK_MS });
  host.pass(50 * HOUR_MS);
  host.say("boss", "group.retryMerge", { group: host.group, lastWins: false });
  host.doChores(({ kind }) => kind === "merge");
  host.doChores(({ kind }) => kind === "tidy");
  expect([host.status.state, host.status.keptFiles]).toEqual(["converged", undefined]);
  host.pass(HOUR_MS);
  expect(namesAt(host)).toEqual([]);
});

it("gives the name to a new group only after endedMs, and not to one that is rejected", () => {
  const host = endedBy("a failed merge");
  host.pass(HOUR_MS - 1);
  expect(open(host, "g")).toMatchObject({ id: host.group, isNew: false });
  host.pass(1);
  expect(open(host, "g", toStreamWishes([{ id: "a", dependencies: ["none"] }]))).toBe("UNKNOWN_DEPENDENCY");
  expect(host.status.state).toBe("failed");
  expect(open(host, "g")).toMatchObject({ isNew: true });
  expect(host.status).toMatchObject({ name: "g~1", state: "failed", keptFiles: {} });
  expect(host.say("", "group.find", { name: "g~1" }).id).toBe(host.group);
  host.pass(WEEK_MS);
  expect(host.say("", "group.list", {})).toMatchObject([{ name: "g", state: "running" }]);
  expect(open(host, "g")).toMatchObject({ isNew: false });
});

it("sets a failed group aside under a name that is free", () => {
  const host = endedBy("a failed merge");
  open(host, "g~1");
  host.pass(HOUR_MS);
  open(host, "g");
  expect(namesAt(host).toSorted()).toEqual(["g", "g~1", "g~2"]);
});

it("rejects a group at groupsMax while the others have unmerged files", () => {
  const withFiles = endedBy("a failed merge", { groupsMax: 1 });
  withFiles.pass(HOUR_MS);
  expect([open(withFiles, "next"), open(withFiles, "g")]).toEqual(["TOO_MANY_GROUPS", "TOO_MANY_GROUPS"]);
  expect(namesAt(withFiles)).toEqual(["g"]);
  expect(open(endedBy("a failure without files", { groupsMax: 1 }), "next")).toMatchObject({ isNew: true });
});

it("groupsMax removes a newer group without files before an older one with files", () => {
  const host = endedBy("a failed merge", { groupsMax: 2 });
  const { id: group } = open(host, "newer");
  host.say("boss", "group.cancel", { group, reason: "not needed" });
  host.doChores(({ kind }) => kind === "tidy");
  expect(open(host, "next")).toMatchObject({ isNew: true });
  expect(namesAt(host).toSorted()).toEqual(["g", "next"]);
});
