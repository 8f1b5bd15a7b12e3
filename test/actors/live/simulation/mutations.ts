/** Bugs that break the promises of live actors. Each name has the invariant that must notice it. */
import type { Mutation } from "../../../simulation/mutations/mutation.js";
import type { Invariant } from "./history.js";

const WITHIN_SEEDS = 400;

function known(invariant: Invariant, name: string, bug: string, file: string, find: string, replace: string): Mutation {
  return {
    name: `live-${invariant}-${name}`,
    bug,
    edits: [{ file: `src/${file}`, find, replace }],
    withinSeeds: WITHIN_SEEDS,
  };
}

const DIRECTORY = "actors/directory/live-directory.ts";
const ACTOR = "actors/live/live-actor.ts";
const ROOMS = "actors/live/rooms/rooms.ts";
const PEER_FEEDS = "actors/live/rooms/peer-feeds.ts";
const PRESENCE_WATCH = "actors/live/rooms/presence-watch.ts";

export const LIVE_MUTATIONS: readonly Mutation[] = [
  known(
    "newest-wins",
    "by-clock",
    "the wall clock decides even against a registered start",
    DIRECTORY,
    "const wins = follows || (isLater && !precedes);",
    "const wins = isLater;",
  ),
  known(
    "found",
    "no-rebuild",
    "a new root reports actors as gone before their replicas have reported",
    "actors/live/locator.ts",
    "if (route === null && !listing.isComplete) throw new RebuildingError();",
    "",
  ),
  known(
    "outage",
    "asks-root",
    "a call to an actor of the same replica asks the root first",
    "actors/live/live-calls.ts",
    "if (actor?.answersAtOnce === true) {",
    "if (actor?.answersAtOnce === true) {\nawait deadline.race(this.#client.locator.find(key).catch(() => null));",
  ),
  known(
    "gone",
    "kept-entries",
    "the root keeps the entries of a replica that it has lost",
    DIRECTORY,
    "if (replica.entries > 0) for (const key of this.#entries.keys()) this.#withdraw(key, replica);",
    "",
  ),
  known(
    "at-most-once",
    "repeats",
    "an actor applies an event again whose answer was lost",
    ACTOR,
    "else if (number <= (numbers[at] as number)) return true;",
    "",
  ),
  known(
    "contained-crash",
    "always-restarts",
    "an actor starts again after a crash, although its kind is temporary",
    ACTOR,
    'if (this.definition.settings.restart !== "transient") return null;',
    "",
  ),
  known(
    "messages",
    "given-up",
    "a message to a durable actor is given up in a short outage",
    "actors/live/outbox.ts",
    "timeoutMs: 86_400_000",
    "timeoutMs: 500",
  ),
  known(
    "room-order",
    "no-queue",
    "a response overtakes its broadcast (RMS1)",
    ROOMS,
    "    await this.inOrder(async () => {",
    "await ((call) => (this.feedsChanged === ignore ? call() : this.inOrder(call)))(async () => {",
  ),
  known(
    "room-order",
    "repeats",
    "a follower applies each broadcast twice",
    PEER_FEEDS,
    "return void local.deliver(item);",
    "local.deliver(item);\nreturn void local.deliver(item);",
  ),
  known(
    "room-reach",
    "no-first-wait",
    "the first calls do not wait for the other replicas (RMS2)",
    ROOMS,
    "() => this.#peers.isConnected,",
    "() => true,",
  ),
  known(
    "room-calls",
    "long-first-wait",
    "the first calls wait for as long as a fault lasts (RMS2)",
    ROOMS,
    "CONNECT_WAIT_MS = 3_000",
    "CONNECT_WAIT_MS = 300_000",
  ),
  known(
    "room-reach",
    "one-way",
    "a replica does not follow back (RPF1)",
    ROOMS,
    "if (follower !== undefined) this.#peers.polledBy(follower);",
    "",
  ),
  known(
    "room-reach",
    "not-reopened",
    "a lost feed is not opened again (RPF2)",
    PEER_FEEDS,
    "if (hadBegun) failures = 0;",
    "return;",
  ),
  {
    name: "live-room-presence-no-root",
    bug: "a replica that cannot ask the root drops remote members (RPF2)",
    edits: [
      { file: "src/actors/live/watch-feed.ts", find: ".catch(() => [this.#path])", replace: ".catch(() => [])" },
      { file: `src/${PEER_FEEDS}`, find: ".catch(() => peer)", replace: ".catch(() => null)" },
    ],
    withinSeeds: WITHIN_SEEDS,
  },
  known(
    "room-gap",
    "silent-end",
    "a lost feed gives no gap (RPF3)",
    PEER_FEEDS,
    "if (hadBegun || isGone) local.reportGap(peer.path);",
    "",
  ),
  known(
    "room-reach",
    "silent-start",
    "a feed that begins after a broadcast gives no gap (RPF3)",
    PEER_FEEDS,
    "if (item.hasBroadcast) local.reportGap(peer.path);",
    "",
  ),
  known("room-gap", "at-stop", "an orderly stop gives a gap (RPF3)", PEER_FEEDS, 'end("stopped");', 'end("lost");'),
  known(
    "room-reach",
    "silent-overflow",
    "a full queue drops broadcasts without a gap",
    ACTOR,
    "if (this.#isQueueFull) return this.receiveGap(room);",
    "if (this.#isQueueFull) return;",
  ),
  known("room-reach", "one-gap", "a member gets only its first gap", ACTOR, 'this.#gaps.delete(event["room"]);', ""),
  known(
    "room-gap",
    "hasty-stop",
    "a stopping replica does not wait for its followers",
    ROOMS,
    "await this.#until(() => !this.feed.hasFollowers, STOP_WAIT_MS);",
    "",
  ),
  known(
    "room-reach",
    "large-answers",
    "answers to polls clog a narrow link",
    "actors/live/answer-limit.ts",
    "32_768",
    "Infinity",
  ),
  known(
    "room-members",
    "except",
    "a broadcast also reaches the excepted id",
    "actors/live/rooms/local-members.ts",
    "if (actor.id !== except) ",
    "",
  ),
  known(
    "room-presence",
    "outlives",
    "an ended actor stays in its rooms",
    "actors/live/live.ts",
    "this.rooms?.ended(actor);",
    "",
  ),
  known(
    "room-presence",
    "ghosts",
    "a lost replica's members stay",
    PEER_FEEDS,
    "this.#port.presence.replace(boot, []);",
    "",
  ),
  known(
    "room-presence",
    "oldest",
    "an id is listed by its oldest start",
    "actors/live/rooms/presence.ts",
    "b.startedAtMs - a.startedAtMs",
    "a.startedAtMs - b.startedAtMs",
  ),
  known(
    "room-watch",
    "eager",
    "a watch yields at every change",
    PRESENCE_WATCH,
    "INTERVAL_MS = 100",
    "INTERVAL_MS = 0",
  ),
  known(
    "room-watch",
    "same-meta",
    "a watch overlooks a changed meta",
    PRESENCE_WATCH,
    "earlier !== member && !isDeepStrictEqual(earlier, member)",
    "earlier === undefined",
  ),
];
