/**
 * Sends the entries of a replica's option `schedules` to the root.
 *
 * To _list_ a schedule is to declare it as this replica's, so that the root can choose among replicas that differ. The
 * root forgets a replica whose lease has ended, so each schedule is listed again whenever the replica joins (`JoinLoop`).
 * A repetition must not undo a change that was made at run time, so its `ListingMode` is weaker than the first one's.
 */
import type { ListingMode } from "../../../machines/schedules/requests.js";
import { unlessAborted } from "../../base/async/abort.js";
import { codeOf } from "../../base/mishaps.js";
import type { ServiceClient } from "../../coordination/client/client.js";
import type { UsedLease } from "../../coordination/client/used-lease.js";
import { propose } from "../../schedules/schedules-host.js";
import type { Declaration } from "../../schedules/schedules.js";
import type { JoinLoop } from "./join-loop.js";
import { request } from "./settings-request.js";

export class ListedSchedules {
  readonly #client: ServiceClient;
  readonly #joins: JoinLoop;
  /** The schedules that this replica has declared, and how each is listed the next time. */
  readonly #listed = new Map<Declaration, ListingMode>();

  constructor(client: ServiceClient, joins: JoinLoop) {
    this.#client = client;
    this.#joins = joins;
  }

  /** Lists a schedule. If it cannot, it declares an ordinary one, which a later listing adopts. @throws RequestRefusedError */
  async declare(declaration: Declaration, signal: AbortSignal): Promise<void> {
    for (;;) {
      const join = this.#joins.latest;
      const lease = await unlessAborted(join, signal);
      const isListed = lease !== null && (await unlessAborted(tryToList(lease, declaration), signal));
      if (!isListed) await propose(this.#client, declaration, signal);
      this.#listed.set(declaration, isListed ? "follow" : "adopt");
      // A join that began meanwhile has not sent this schedule.
      if (join === this.#joins.latest) return;
    }
  }

  /** Lists every declared schedule under the lease of a new join. */
  listAgain(lease: UsedLease): Promise<unknown> {
    return Promise.all(Array.from(this.#listed, ([declaration, mode]) => this.#list(lease, declaration, mode)));
  }

  async #list(lease: UsedLease, declaration: Declaration, mode: ListingMode): Promise<void> {
    const answer = await request(lease, { ...declaration, type: "settings.list", mode });
    if (answer !== null) this.#listed.set(declaration, "follow");
  }
}

/** Returns false if the root records no settings, or the lease is lost. */
async function tryToList(lease: UsedLease, declaration: Declaration): Promise<boolean> {
  try {
    return (await request(lease, { ...declaration, type: "settings.list", mode: "start" })) !== null;
  } catch (error) {
    if (codeOf(error) !== "LEASE_LOST") throw error;
    return false;
  }
}
