/** Known bugs of autonomous nodes, their documents and reported state. */
import type { Edit, Mutation } from "../mutations/mutation.js";

const known = (name: string, bug: string, edit: Edit): Mutation => ({ name, bug, edits: [edit], withinSeeds: 600 });

export const FLEET_MUTATIONS: readonly Mutation[] = [
  known("site-needs-lease", "after a pause, an offline site serves no calls of its subtree", {
    file: "src/tree/node/handlers/handler-queue.ts",
    find: "if (!options.autonomous && (",
    replace: "if ((",
  }),
  known("grant-becomes-epoch", "a site takes its parent's grant as its own epoch", {
    file: "src/tree/node/parent/uplink.ts",
    find: "if (!core.takesOwnEpoch) core.epoch",
    replace: "core.epoch",
  }),
  known("children-end-copy", "the children end one copy of a site, while the parent ends the other", {
    file: "src/tree/node/children/rivalry.ts",
    find: "!isCertain || (isNewer && core.isAutonomous)",
    replace: "!isCertain",
  }),
  known("survivor-stays-below", "the surviving copy keeps a lower fencing token than the loser's", {
    file: "src/tree/node/children/rival-roots.ts",
    find: "rivalry.outrank(parentEpoch); // Z7",
    replace: "void rivalry;",
  }),
  known("outdated-claim-believed", "a copy gives way to a claim that its rival has not confirmed", {
    file: "src/tree/node/children/rival-roots.ts",
    find: "known?.boot === boot && known.questions > 0",
    replace: "uplink?.isOpen !== true || (known?.questions ?? 0) > 0",
  }),
  known("stop-ends-sites", "a supervisor's stop ends autonomous descendants", {
    file: "src/nodes/create-node.ts",
    find: "spared: sparedNow()",
    replace: 'spared: "none"',
  }),
  known("shutdown-spares-sites", "an explicit shutdownTree leaves autonomous descendants running", {
    file: "src/nodes/create-node.ts",
    find: "spared: sparedNow()",
    replace: 'spared: "unsupervised"',
  }),
  known("site-forgotten", "a parent forgets an offline site after five minutes", {
    file: "src/tree/node/children/absentees.ts",
    find: "link.isAutonomous && !this.#core.options.forgetsAutonomous",
    replace: "false",
  }),
  known("unchanged-document-sent", "an unchanged document is sent again", {
    file: "src/tree/node/routing/child-documents.ts",
    find: "link.channel?.isFullPeer !== true ||",
    replace: "true ||",
  }),
  known("unchanged-version-withheld", "a child whose document is unchanged never learns the new version", {
    file: "src/tree/node/routing/child-documents.ts",
    find: "link.send({ ...this.#message(NOTHING), unchangedSince: sent.version });",
    replace: "",
  }),
  known("lost-document-unchanged", "a document that was lost with its session counts as received", {
    file: "src/tree/node/routing/child-documents.ts",
    find: " || !hasReceived(link, sent)",
    replace: "",
  }),
  known("state-not-repeated", "a new session does not get the reported state", {
    file: "src/tree/node/heartbeat/reported-state.ts",
    find: "sent?.session !== session ||",
    replace: "sent === null ||",
  }),
  known("unchanged-state-sent", "an unchanged state is reported again", {
    file: "src/tree/node/heartbeat/reported-state.ts",
    find: "Buffer.compare(sent.state, state) !== 0",
    replace: "sent.state !== state",
  }),
  known("report-overwrites-state", "a plain report replaces the reported state", {
    file: "src/tree/node/child-inbox.ts",
    find: "if (isState) this.#keepState",
    replace: "this.#keepState",
  }),
];
