/**
 * Remembers what an orchestrator and `workflow_survey` have told each other about the orchestrators. Each lists all its
 * executors, so a survey sends digests in place of the descriptions that the other side already has.
 */
import { NEWEST_FORMAT } from "../../../machines/workflows/format.js";
import { digestOf } from "../../base/digest.js";
import type { Peer, Survey } from "./state-manager.js";

export interface SurveyAnswer extends Omit<Survey, "peers"> {
  /** The other orchestrators. Null if the request had their digest. */
  readonly peers: readonly Peer[] | null;
  readonly peersDigest: string;
}

/** Calls `workflow_survey` with this `me_peer`. Resolves with null if that has only a digest, which the server lacks. */
type AskSurvey = (request: string) => Promise<SurveyAnswer | null>;

interface Known {
  /** The orchestrator's own `Peer`, as JSON. */
  readonly own: string;
  readonly others: readonly Peer[];
  readonly digest: string;
  readonly peersDigest: string;
}

export class PeerCache {
  readonly #leaseMs: number;
  /** By the id of the orchestrator, because several may share a state. */
  readonly #known = new Map<string, Known>();

  constructor(leaseMs: number) {
    this.#leaseMs = leaseMs;
  }

  async survey(peer: Peer, ask: AskSurvey): Promise<Survey> {
    const stored = { ...peer, leaseMs: this.#leaseMs, readsFormat: NEWEST_FORMAT };
    const own = JSON.stringify(stored);
    const latest = this.#known.get(peer.id);
    const known = latest?.own === own ? latest : undefined;
    // After a failure, the next survey assumes nothing about the server.
    this.forget(peer.id);
    const digest = known?.digest ?? digestOf(own);
    const brief = known === undefined ? null : await ask(briefRequest(known));
    const answer = brief ?? (await ask(JSON.stringify({ ...stored, digest })));
    const { peers, peersDigest, ...survey } = answer as SurveyAnswer;
    const others = peers?.map(toPeer) ?? known?.others ?? [];
    this.#known.set(peer.id, { own, others, digest, peersDigest });
    return { ...survey, peers: [peer, ...others] };
  }

  forget(id: string): void {
    this.#known.delete(id);
  }
}

function briefRequest({ digest, peersDigest }: Known): string {
  return JSON.stringify({ digest, peersDigest });
}

/** Drops the fields that only the database needs. */
export function toPeer({ id, types, hasRoom, workflows }: Peer): Peer {
  return { id, types, hasRoom, ...(workflows !== undefined && { workflows }) };
}
