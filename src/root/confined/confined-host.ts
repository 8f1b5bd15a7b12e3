/**
 * Serves the requests that confining parents pass on, each with its child's grant (CNF2).
 *
 * CH1. A request that names another node's lease changes nothing, and does not keep that lease alive.
 * CH2. A lease that holds something which its grant no longer covers is not renewed. Its client hears that it is gone,
 *      and gives up all that it holds. The root frees that only when the lease is replaced or runs out (UL1).
 */
import { forbidden, isInside, type Scope } from "../../../machines/grants/grant.js";
import { refuseHoldings } from "../../../machines/grants/holdings.js";
import { refuseUngrantable } from "../../../machines/grants/request-rules.js";
import { leaseOf, leaseOfBoot } from "../../../machines/leases/lease-tables.js";
import type { Refusal, Tables } from "../../../machines/state/log-machine.js";
import {
  type Gone,
  hostContract,
  type Opening,
  type Outcome,
  type Outcomes,
  PARTS,
  type Proposed,
  type Read,
  type ReadAnswer,
  type Renewal,
  type Unsure,
} from "../../coordination/host/host-contract.js";
import type { HostDecisions } from "../../coordination/host/host-decisions.js";
import { isCheckpointRequest } from "../../tasks/checkpoints/requests.js";
import { TASKS } from "../../tasks/client/board-line.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { HandlerContext } from "../../tree/node/options/commands.js";
import type { ServiceHandlers } from "../../tree/node/options/contract.js";
import { confinedContract, type ConfinedRequest } from "../../tree/node/routing/confinement.js";
import { decodePayload } from "../../tree/protocol/payload.js";
import { type Guard, RequestGuard } from "./request-guard.js";

export interface ConfinedHostPort {
  readonly core: NodeCore;
  readonly decisions: HostDecisions;
  /** The number of the root's term. */
  readonly term: number;
  /** The tables as decided so far. */
  readonly log: Tables;
  /** As they serve a trusted node. */
  readonly handlers: ServiceHandlers<typeof hostContract>;
  propose(proposed: Proposed, caller: string | null, guard: Guard): Promise<Outcomes | Gone | Unsure>;
  read(read: Read, caller: string | null, guard?: Guard): Promise<ReadAnswer | Unsure>;
}

/** The grants that came with one request. */
interface Grants {
  /** Innermost first. */
  readonly scopes: readonly Scope[];
  /** Equal for equal grants. */
  readonly text: string;
}

const NO_GRANTS: Grants = { scopes: [], text: "" };

export class ConfinedHost {
  readonly #port: ConfinedHostPort;
  readonly #guard: RequestGuard;
  /** By lease, the text of the grants that cover all that it holds. */
  readonly #covered = new Map<string, string>();

  constructor(port: ConfinedHostPort) {
    this.#port = port;
    this.#guard = new RequestGuard(port.core, port.decisions, port.term);
  }

  /** @throws TypeError for a request that no parent would make */
  serve(request: ConfinedRequest, context: HandlerContext, outer = NO_GRANTS): unknown {
    const { handlers } = this.#port;
    const grants = withScope(outer, request, context.caller);
    const input = decodePayload(request.input, "input");
    switch (request.name) {
      case confinedContract.request.command:
        return this.serve(input as ConfinedRequest, context, grants);
      case hostContract.open.command:
        return this.#endOfRepeated(input as Opening, context, grants) ?? handlers.open(input as Opening, context);
      case hostContract.renew.command:
        return this.#endOf(input as Renewal, context, grants) ?? handlers.renew(input as Renewal, context);
      case hostContract.propose.command:
        return this.#endOf(input as Proposed, context, grants) ?? this.#propose(input as Proposed, context, grants);
      case hostContract.ask.command:
        return this.#read(input as Read, context, grants);
      case hostContract.leave.command:
        return handlers.leave(input as Renewal, context);
      default:
        throw new TypeError("a confined request must contain a request to the root's services");
    }
  }

  /** A proposal has come without a grant. If its lease was confined before, it may be again, with more than it had. */
  trusted(lease: string): void {
    if (this.#covered.delete(lease)) this.#guard.recountQuotas();
  }

  leaseEnded(lease: string): void {
    this.#covered.delete(lease);
  }

  /** Returns the answer to a request whose lease the caller may not use, or null. */
  #endOf({ lease }: { readonly lease: string }, { caller }: HandlerContext, { scopes, text }: Grants): Gone | null {
    const { log } = this.#port;
    const path = leaseOf(log, lease)?.path;
    if (path === undefined) return null;
    if (path === caller && this.#covered.get(lease) === text) return null;
    const refusal = this.#guard.firstRefusal(scopes, (scope) =>
      path === caller ? refuseHoldings(scope, log, lease) : foreignLease(scope),
    ); // CH1, CH2
    if (refusal !== null) return { status: "gone", why: refusal.message };
    this.#covered.set(lease, text);
    return null;
  }

  /** A repeated opening keeps its lease alive as a renewal does, so it is checked as one (CH2). */
  #endOfRepeated({ boot, attempt }: Opening, context: HandlerContext, grants: Grants): Gone | null {
    const { log } = this.#port;
    const lease = leaseOfBoot(log, boot) ?? "";
    const opened = leaseOf(log, lease);
    const isRepeated = opened?.path === context.caller && opened.attempt === attempt;
    return isRepeated ? this.#endOf({ lease }, context, grants) : null;
  }

  #propose(proposed: Proposed, { caller }: HandlerContext, { scopes, text }: Grants): Promise<unknown> {
    const { lease } = proposed;
    return this.#port.propose(proposed, caller, (decide) =>
      this.#guard.guarded(scopes, lease, (tables, facts) => {
        // A proposal that has waited for the backlog may be decided after a request with a later grant.
        if (this.#covered.get(lease) !== text) this.#covered.delete(lease);
        return decide(tables, facts);
      }),
    );
  }

  async #read(read: Read, { caller }: HandlerContext, { scopes }: Grants): Promise<ReadAnswer | Unsure> {
    const { service, request } = read;
    // The root keeps the parts of an answer for the caller that it has checked.
    if (service === PARTS) return await this.#port.read(read, caller);
    const refusal = this.#refuseUngrantable(scopes, read);
    if (refusal !== null) return { status: "refused", refusal } satisfies Outcome;
    const guard: Guard = (decide) => this.#guard.guarded(scopes, "", decide);
    if (service !== TASKS || !isCheckpointRequest(request)) return await this.#port.read(read, caller, guard);
    if (request.type === "checkpoints.locate") return await this.#port.read(read, caller);
    // The root reads the names of checkpoints as itself, so the plain request is checked first.
    const plain = await this.#port.read({ service, request: { ...request, withCheckpoints: false } }, caller, guard);
    return plain.status === "answered" ? await this.#port.read(read, caller) : plain;
  }

  #refuseUngrantable(scopes: readonly Scope[], { service, request }: Read): Refusal | null {
    const check = (scope: Scope): Refusal | null => refuseUngrantable(scope, service, request);
    // A busy worker lists the queues by itself, only to word a warning. That is no fault to report.
    const isRoutine = (request as { readonly type?: unknown } | null)?.type === "queue.list";
    return isRoutine ? check(scopes[0] as Scope) : this.#guard.firstRefusal(scopes, check);
  }
}

/** A confined node may confine its own children, but it can name no scope outside its own. */
function withScope(outer: Grants, { path, grant }: ConfinedRequest, caller: string | null): Grants {
  const [enclosing] = outer.scopes;
  const isNested = enclosing === undefined || path.startsWith(`${enclosing.path}.`);
  if (!isNested || !isInside({ path }, caller))
    throw new TypeError("a grant must be that of an ancestor of its caller");
  const scope: Scope = { path, grant: JSON.parse(grant) as Scope["grant"] };
  return { scopes: [scope, ...outer.scopes], text: outer.text + grant };
}

function foreignLease(scope: Scope): Refusal {
  return forbidden(scope, "name this lease", "it belongs to another node");
}
