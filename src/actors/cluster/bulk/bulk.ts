/** `resumeMany`, `deleteMany` and `migrateAll`: which actors each takes up, and what it asks of their owners. */
import { compareVersions } from "../../../../machines/actors/versions.js";
import { ADVICE } from "../../../../machines/state/remedies.js";
import { waitOptionsOf } from "../../../base/async/deadline.js";
import { sleep } from "../../../base/async/sleep.js";
import { ActorError, InvalidOptionError, WrongStateError } from "../../../base/errors.js";
import { actorOperation, type KindListing } from "../../directory/protocol.js";
import { flag, known, oneOf, record } from "../../../base/option-checks.js";
import { keysOf } from "../../filters/definitions.js";
import { hasCondition } from "../../state/filter.js";
import type { ActorFilter } from "../../state/state.js";
import type { ActorCallOptions, ActorCountOptions, ActorsOf } from "../api.js";
import type { ActorBulkOptions, ActorBulkResult } from "./bulk-api.js";
import { BulkRun, type BulkSettings, FAILURES_MAX, type OwnNames, resolveBulkOptions } from "./bulk-run.js";
import { askDirectory, isTransient } from "../directory-client.js";
import { FILTER_FIELDS, filterOf } from "../filters.js";
import type { FilteredOperation, FilteredRequest } from "../messages.js";
import { countActors, listActors } from "../queries.js";
import type { Router } from "../calls/router.js";
import { withinWait } from "../calls/waits.js";

export interface BulkPort {
  readonly router: Router;
  readonly actors: Pick<ActorsOf, "get" | "explain">;
  /** The version of the caller's machine; empty if it has none. */
  readonly version: string;
  /** Resolves with false if the actor does not match. */
  write(operation: FilteredOperation, id: string, request: FilteredRequest, wait: ActorCallOptions): Promise<unknown>;
}

type Listed = Awaited<ReturnType<typeof listActors>>[number];

const PAGE_SIZE = 1_000;
const LOOKUP_PAUSE_MS = 100;

export async function resumeMany(
  port: BulkPort,
  given: ActorCountOptions,
  options: ActorBulkOptions & { readonly discard?: boolean },
): Promise<ActorBulkResult> {
  const filter = requiredFilter(given);
  const settings = settingsOf(given, options, ["discard"]);
  const status = oneOf("status", filter.status ?? "paused", ["paused"]);
  const request = { filter: { ...filter, status }, discard: flag("discard", options.discard ?? false) };
  return await changeMatching(port, "resumeMatching", request, settings);
}

export async function deleteMany(
  port: BulkPort,
  given: ActorCountOptions,
  options: ActorBulkOptions,
): Promise<ActorBulkResult> {
  return await changeMatching(
    port,
    "deleteMatching",
    { filter: requiredFilter(given) },
    settingsOf(given, options, []),
  );
}

export async function migrateAll(port: BulkPort, options: ActorBulkOptions): Promise<ActorBulkResult> {
  const { router } = port;
  const settings = resolveBulkOptions(options, []);
  const { wait } = settings;
  const target = await newestVersion(router, wait);
  if (compareVersions(port.version, target) > 0) {
    throw new WrongStateError(`no host of the actor kind ${router.kind} runs version ${port.version}; deploy it first`);
  }
  const filters: ActorFilter[] = [];
  let total = 0;
  // The paused come first, so that an actor which its migration pauses is not taken up twice.
  for (const status of ["paused", "active"] as const) {
    for (const [version, count] of Object.entries((await countOf(router, { status }, wait)).byVersion)) {
      if (compareVersions(version, target) >= 0) continue;
      filters.push({ status, version });
      total += count;
    }
  }
  const ids = idsOf(router, filters, wait);
  const change = (id: string): Promise<boolean> => migrate(port, id, target, wait);
  return await new BulkRun(router, settings, { ids, total: () => Promise.resolve(total), change }).run();
}

/** Any call makes the owner load the actor and commit its migration. */
async function migrate(
  { actors, router }: BulkPort,
  id: string,
  target: string,
  wait: ActorCallOptions,
): Promise<boolean> {
  const view = await actors.get(id, wait);
  if (view === null) return false;
  if (compareVersions(view.version, target) >= 0) return true;
  if (view.status === "done") return false;
  const { pause, host } = await actors.explain(id, wait);
  if (pause?.cause === "snapshot")
    throw new ActorError({
      code: "ACTOR_PAUSED",
      kind: router.kind,
      id,
      reason: `it is paused: ${pause.reason}; fix the cause, ${ADVICE.resume}`,
    });
  throw new WrongStateError(`its host ${host} does not run version ${target} yet; repeat the call after the deploy`);
}

/** Asks the root, because the hosts that the router knows may be those from before a deploy. */
function newestVersion(router: Router, wait: ActorCallOptions): Promise<string> {
  const operation = actorOperation(router.kind, "hosts");
  return withinWait(router, wait, async (signal) => {
    for (;;) {
      try {
        const { hosts } = await askDirectory<KindListing>(router.runtime, operation, undefined, signal);
        router.learn(hosts);
        const versions = hosts.map(({ version }) => version).toSorted(compareVersions);
        if (versions.length > 0) return versions.at(-1) as string;
      } catch (error) {
        if (!isTransient(error)) throw error;
      }
      await sleep(router.clock, LOOKUP_PAUSE_MS, signal);
      signal.throwIfAborted();
    }
  });
}

async function changeMatching(
  port: BulkPort,
  operation: FilteredOperation,
  request: FilteredRequest,
  settings: BulkSettings,
): Promise<ActorBulkResult> {
  const { router } = port;
  const { wait } = settings;
  /** Of the listed actors whose owners have not been asked yet. */
  const stamps = new Map<string, string>();
  const skipped = new Map<string, string | undefined>();
  const change = async (id: string): Promise<boolean> => {
    const stamp = stamps.get(id);
    stamps.delete(id);
    const isChanged = (await port.write(operation, id, request, wait)) !== false;
    if (!isChanged) skipped.set(id, stamp);
    return isChanged;
  };
  const ids = idsOf(router, [request.filter], wait, (actor) => stamps.set(actor.id, stampOf(actor)));
  const total = async (): Promise<number> => (await countOf(router, request.filter, wait)).total;
  const result = await new BulkRun(router, settings, { ids, total, change }).run();
  if (skipped.size === 0 || keysOf(request.filter).length === 0) return result;
  return (await missedAmong(skipped, actorsOf(router, request.filter, wait))).reduce(withMissed, result);
}

/**
 * Returns the skipped actors that still match, if their owners may run another release. An actor that has taken a step
 * may just have left the filter and returned. But one that has taken none shows that its owner filters otherwise.
 */
async function missedAmong(
  skipped: ReadonlyMap<string, string | undefined>,
  matching: AsyncIterable<Listed>,
): Promise<readonly string[]> {
  const missed: string[] = [];
  let isFilteredOtherwise = false;
  for await (const actor of matching) {
    if (!skipped.has(actor.id)) continue;
    missed.push(actor.id);
    if (skipped.get(actor.id) === stampOf(actor)) isFilteredOtherwise = true;
  }
  return isFilteredOtherwise ? missed : [];
}

/** Changes with each step. The time tells an actor from an earlier one with its id. */
function stampOf({ revision, updatedAtMs }: Listed): string {
  return `${revision} ${updatedAtMs}`;
}

function withMissed({ count, skipped, failed, failures }: ActorBulkResult, id: string): ActorBulkResult {
  const reason =
    "it matches the filter here, but did not on its host, which may run another release; repeat the call after the deploy";
  const listed = [...failures, { id, code: "WRONG_STATE", reason }].slice(0, FAILURES_MAX);
  return { count, skipped: skipped - 1, failed: failed + 1, failures: listed };
}

async function* idsOf(
  router: Router,
  filters: readonly ActorFilter[],
  wait: ActorCallOptions,
  onListed?: (actor: Listed) => void,
): AsyncGenerator<string> {
  for (const filter of filters) {
    for await (const actor of actorsOf(router, filter, wait)) {
      onListed?.(actor);
      yield actor.id;
    }
  }
}

/** Pages by id, so that each actor comes once, also if it matches again later. */
async function* actorsOf(router: Router, filter: ActorFilter, wait: ActorCallOptions): AsyncGenerator<Listed> {
  let after: string | undefined;
  do {
    const query = { ...filter, limit: PAGE_SIZE, ...(after !== undefined && { after }) };
    const page = await withinWait(router, wait, (signal, untilMs) => listActors({ router, signal, untilMs }, query));
    yield* page;
    after = page[PAGE_SIZE - 1]?.id;
  } while (after !== undefined);
}

function countOf(router: Router, filter: ActorFilter, wait: ActorCallOptions): ReturnType<typeof countActors> {
  const query = { ...filter, limit: 0 };
  return withinWait(router, wait, (signal, untilMs) => countActors({ router, signal, untilMs }, query));
}

/** @throws InvalidOptionError */
function requiredFilter(given: ActorCountOptions = {}): ActorFilter {
  known("filter", record("filter", given), [...FILTER_FIELDS, "timeoutMs", "signal"]);
  const filter = filterOf(given);
  if (hasCondition(filter)) return filter;
  throw new InvalidOptionError("filter", given, `given at least one of ${FILTER_FIELDS.join(", ")}`, "got none");
}

/** The filter is that of `count`, so it may have a `timeoutMs` and a `signal` too. */
function settingsOf<Options extends ActorBulkOptions, Name extends string = never>(
  given: ActorCountOptions,
  options: Options,
  more: OwnNames<Options, Name>,
): BulkSettings {
  return resolveBulkOptions<Options, Name>({ ...waitOptionsOf(given), ...record("options", options) }, more);
}
