/**
 * What a node remembers of the incidents in its subtree. It passes each one to its parent, so that the root knows them all, also
 * those of supervisors that are gone.
 *
 * IN1. Each kind is bounded by itself: a storm of restarts pushes out no action of an operator.
 * IN2. A child tells only of its own subtree, and of no time that has not come.
 * IN3. A new session is told the latest ones again; what comes twice counts once. Drops push out no other kind there.
 * IN4. Clients report only failures, such as a paused actor, and drops. These have bounds of their own, and push out none
 *      of a node.
 *
 * The payload of `status.incidents` is a list of `{ id, atMs, kind, path, text, by, caller }`. `atMs` is in whole
 * milliseconds since 1970, and the rest are strings. An incident is known by its `id` and `path`, and one of an unknown
 * `kind` is ignored. A message that is too large loses its oldest incidents.
 */
import { isAmongClients } from "../../tree/protocol/client-path.js";
import { sendableText } from "../../tree/protocol/fields.js";
import { type Incident, type IncidentKind, latestOf, toIncident } from "../incident.js";
import { pathBelow } from "../../tree/protocol/path.js";
import { decodeOrNull, encodePayload } from "../../tree/protocol/payloads/payload.js";
import type { ChildLink } from "../../tree/node/children/child-link.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { Uplink } from "../../tree/node/parent/uplink.js";
import { fittingLast } from "./fitting.js";
import { perNode } from "../../tree/node/feature.js";

export interface IncidentsPort {
  readonly core: NodeCore;
  readonly uplink: Uplink | null;
}

const OF_A_KIND_MAX = 100;
const RETOLD_MAX = 100;
/** While the parent has so many messages to acknowledge, a further one waits for the next occasion. */
const UNACKNOWLEDGED_MAX = 10_000;
const NOBODY = { by: "", caller: "" };
const KINDS_OF_CLIENTS: ReadonlySet<IncidentKind> = new Set(["failure", "drop"]);

/** The incidents that share one bound. */
type Group = IncidentKind | `client ${IncidentKind}`;

export const incidentLog = perNode((node: IncidentsPort) => new Incidents(node));

class Incidents {
  /** Links to children, and the core of a root, whose next readiness is a recovery. */
  readonly troubled = new WeakSet<object>();
  /** By link, the incarnation whose restart an operator has asked for last. */
  readonly renewals = new WeakMap<object, { readonly generation: number; readonly who: typeof NOBODY }>();
  readonly #port: IncidentsPort;
  /** Oldest first. */
  readonly #byKind = new Map<Group, Incident[]>();
  /** The same, in the order of their arrival, which decides within one millisecond. */
  readonly #byId = new Map<string, Incident>();
  readonly #untold = new Set<Incident>();
  #count = 0;

  constructor(port: IncidentsPort) {
    this.#port = port;
  }

  /** Those at a path and below it, oldest first. */
  list(top: string): readonly Incident[] {
    const below = [...this.#byId.values()].filter(({ path }) => pathBelow(top, path) !== null);
    return below.toSorted((one, other) => one.atMs - other.atMs);
  }

  /** This node has seen something. */
  note(kind: IncidentKind, path: string, text: string, who = NOBODY): void {
    const id = `${this.#port.core.boot}.${++this.#count}`;
    this.#keep({ id, atMs: this.#nowMs, kind, path, text: sendableText(text), ...who });
    this.tellSoon();
  }

  receive(link: ChildLink, data: Uint8Array): void {
    const told = decodeOrNull(data);
    if (!Array.isArray(told)) return this.#port.core.drop(link.id, "garbled incidents");
    for (const incident of told.map(toIncident)) {
      if (incident === null || pathBelow(link.path, incident.path) === null) continue; // IN2
      const atMs = Math.min(incident.atMs, this.#nowMs);
      if (!isAmongClients(link.path)) this.#keep({ ...incident, atMs });
      else if (KINDS_OF_CLIENTS.has(incident.kind))
        this.#keep({ ...incident, ...NOBODY, atMs }, `client ${incident.kind}`); // IN4
    }
    this.tellSoon();
  }

  sessionOpened(): void {
    for (const incident of latestOf(this.list(this.#port.core.path), RETOLD_MAX)) this.#untold.add(incident); // IN3
    this.tellSoon();
  }

  /** All of one turn travel together. */
  tellSoon(): void {
    if (this.#untold.size > 0) this.#port.core.options.clock.defer(() => this.#tell());
  }

  get #nowMs(): number {
    return Math.floor(this.#port.core.options.clock.wallNow());
  }

  #keep(incident: Incident, kind: Group = incident.kind): void {
    if (this.#byId.has(keyOf(incident))) return;
    const ofKind = this.#byKind.get(kind) ?? [];
    ofKind.splice(ofKind.findLastIndex(({ atMs }) => atMs <= incident.atMs) + 1, 0, incident);
    this.#byKind.set(kind, ofKind);
    this.#byId.set(keyOf(incident), incident);
    if (this.#port.uplink !== null) this.#untold.add(incident);
    if (ofKind.length > OF_A_KIND_MAX) this.#forget(ofKind.shift() as Incident); // IN1
  }

  #forget(incident: Incident): void {
    this.#byId.delete(keyOf(incident));
    this.#untold.delete(incident);
  }

  /** Not during an outage: a node that leaves would wait for the acknowledgement. */
  #tell(): void {
    const { core, uplink } = this.#port;
    const channel = uplink?.channel;
    if (this.#untold.size === 0 || !channel || !core.options.transport.connected) return;
    if (channel.unacknowledgedCount >= UNACKNOWLEDGED_MAX) return;
    const data = encodePayload(fittingLast([...this.#untold], core.maxBodyBytes()), "data");
    this.#untold.clear();
    channel.send({ kind: "status.incidents", seq: 0, data });
  }
}

/** With the path, since ids can be foreseen: a child could use up those of other branches (IN2). */
function keyOf({ path, id }: Incident): string {
  return `${path} ${id}`;
}
