/**
 * Serves the requests of confined children to the root's services. The root's ordinary handlers trust their caller, so
 * without this class a child could use any key, lock or task.
 *
 * A confining parent wraps its child's request with a _scope_: the child's path, and the grant that lists what the child
 * may use (CNF2). Below several such parents a request is wrapped several times, and every scope must allow it.
 * A _guard_ checks that inside the root's decision, so it sees the same state as the service.
 *
 * CH1. A request that names another node's lease changes nothing, and does not keep that lease alive.
 * CH2. A lease that holds something which its grant no longer covers is not renewed. Its client hears that it is gone,
 *      and gives up all that it holds. The root frees that only when the lease is replaced or runs out (UL1).
 */
import { forbidden, isInside, type Scope } from "../../../machines/grants/grant.js";
import { refuseHoldings } from "../../../machines/grants/holdings.js";
import { leaseOf, leaseOfBoot } from "../../../machines/leases/lease-tables.js";
import type { Refusal, Tables } from "../../../machines/state/log-machine.js";
import {
  type Gone,
  hostContract,
  type Opening,
  type Outcomes,
  type Proposed,
  type Read,
  type ReadAnswer,
  type Renewal,
  type Unsure,
} from "../../coordination/host/host-contract.js";
import type { HostDecisions } from "../../coordination/host/host-decisions.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { reportRejection } from "../../confinement/rejected-children.js";
import type { HandlerContext } from "../../tree/node/options/commands.js";
import type { ServiceHandlers } from "../../tree/node/options/contract.js";
import { confinedContract, type ConfinedRequest } from "../../confinement/confinement.js";
import { decodePayload } from "../../tree/protocol/payloads/payload.js";
import { CheckedLeases } from "./checked-leases.js";
import { planRead } from "./read-plan.js";
import { type Guard, RequestGuard } from "./request-guard.js";

export interface ConfinedHostPort {
  readonly core: NodeCore;
  readonly decisions: HostDecisions;
  /** The number of the root's term. */
  readonly term: number;
  /** The tables as decided so far. */
  readonly log: Tables;
  /** The root's ordinary handlers, which check no grant. */
  readonly handlers: ServiceHandlers<typeof hostContract>;
  propose(proposed: Proposed, caller: string | null, guard: Guard): Promise<Outcomes | Gone | Unsure>;
  read(read: Read, caller: string | null, guard?: Guard): Promise<ReadAnswer | Unsure>;
}

/** The grants that came with one request. */
interface Grants {
  /** Innermost first. */
  readonly scopes: readonly Scope[];
  /** The JSON of all the grants, by which a change of one is noticed. */
  readonly text: string;
}

const NO_GRANTS: Grants = { scopes: [], text: "" };

export class ConfinedHost {
  readonly #port: ConfinedHostPort;
  readonly #guard: RequestGuard;
  readonly #leases = new CheckedLeases();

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
        return this.#refuseReopen(input as Opening, context, grants) ?? handlers.open(input as Opening, context);
      case hostContract.renew.command:
        return this.#refuseLease(input as Renewal, context, grants) ?? handlers.renew(input as Renewal, context);
      case hostContract.propose.command:
        return (
          this.#refuseLease(input as Proposed, context, grants) ?? this.#propose(input as Proposed, context, grants)
        );
      case hostContract.ask.command:
        return this.#read(input as Read, context, grants);
      case hostContract.leave.command:
        return handlers.leave(input as Renewal, context);
      default:
        throw new TypeError("a confined request must contain a request to the root's services");
    }
  }

  /** Call it for a proposal without a grant. What the lease gains by it is unchecked, and counted in no quota. */
  trusted(lease: string): void {
    const wasConfined = this.#leases.forget(lease);
    if (wasConfined) this.#guard.recountQuotas();
  }

  leaseEnded(lease: string): void {
    this.#leases.forget(lease);
  }

  /** Returns the answer to a request whose lease the caller may not use, or null. */
  #refuseLease(
    { lease }: { readonly lease: string },
    { caller }: HandlerContext,
    { scopes, text }: Grants,
  ): Gone | null {
    const { log } = this.#port;
    const path = leaseOf(log, lease)?.path;
    // The ordinary handler answers that the lease has ended.
    if (path === undefined) return null;
    if (path !== caller) return goneFor(this.#guard.firstRefusal(scopes, foreignLease)); // CH1
    if (this.#leases.isChecked(lease, text)) return null;
    const refusal = this.#guard.firstRefusal(scopes, (scope) => refuseHoldings(scope, log, lease)); // CH2
    if (refusal === null) this.#leases.checked(lease, text);
    return goneFor(refusal);
  }

  /** A repeated opening keeps its lease alive as a renewal does, so it is checked as one (CH2). */
  #refuseReopen({ boot, attempt }: Opening, context: HandlerContext, grants: Grants): Gone | null {
    const { log } = this.#port;
    const lease = leaseOfBoot(log, boot) ?? "";
    const opened = leaseOf(log, lease);
    const isRepeated = opened?.path === context.caller && opened.attempt === attempt;
    return isRepeated ? this.#refuseLease({ lease }, context, grants) : null;
  }

  #propose(proposed: Proposed, { caller }: HandlerContext, { scopes, text }: Grants): Promise<unknown> {
    const { lease } = proposed;
    return this.#port.propose(proposed, caller, (decide) =>
      this.#guard.guarded(scopes, lease, (tables, facts) => {
        // While this proposal waited for the backlog, its lease may have been checked against later grants.
        // Those may not cover what the proposal adds, so the next request checks the lease again.
        if (!this.#leases.isChecked(lease, text)) this.#leases.forget(lease);
        return decide(tables, facts);
      }),
    );
  }

  async #read(read: Read, { caller }: HandlerContext, { scopes }: Grants): Promise<ReadAnswer | Unsure> {
    const innermost = scopes[0] as Scope;
    const guard: Guard = (decide) => this.#guard.guarded(scopes, "", decide);
    const plan = planRead(innermost, read);
    switch (plan.kind) {
      case "ungrantable":
        if (plan.isReported) reportRejection(this.#port.core, innermost.path, plan.refusal);
        return { status: "refused", refusal: plan.refusal };
      case "part":
      case "location":
        return await this.#port.read(read, caller);
      case "withCheckpoints": {
        const plain = await this.#port.read(plan.plainRead, caller, guard);
        return plain.status === "answered" ? await this.#port.read(read, caller) : plain;
      }
      case "plain":
        return await this.#port.read(read, caller, guard);
      default:
        return plan satisfies never;
    }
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

function goneFor(refusal: Refusal | null): Gone | null {
  return refusal === null ? null : { status: "gone", why: refusal.message };
}

function foreignLease(scope: Scope): Refusal {
  return forbidden(scope, "name this lease", "it belongs to another node");
}
