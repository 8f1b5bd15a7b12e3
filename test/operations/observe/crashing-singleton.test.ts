/** A singleton's crash loop is one problem, wherever it runs at the moment. */
import { expect, test } from "vitest";
import type { TreeRow } from "../../../src/index.js";
import { checkNodes } from "../../../src/operations/observe/problems/nodes.js";
import type { Incident } from "../../../src/inspection/incident.js";

function rowOf(replica: string, more: Partial<TreeRow>): TreeRow {
  return {
    path: `shop.replicas.${replica}.prices`,
    state: "FAILED",
    link: "failed",
    reasons: [],
    draining: false,
    held: false,
    singleton: "withdrawn",
    epoch: "",
    restarts: 2,
    running: 0,
    queued: 0,
    pending: 0,
    handled: 0,
    lagMs: 0,
    localHealth: 0,
    nodes: 1,
    available: 0,
    version: "",
    serves: [],
    problem: "no feed",
    unseen: "",
    ...more,
  };
}

function restartOf({ path }: TreeRow): Incident {
  return { id: path, atMs: 0, kind: "restart", path, text: "restarts: no feed", by: "", caller: "" };
}

test.each<Partial<TreeRow>>([{}, { state: "SYNCHRONIZED", link: "alive", singleton: "active" }])(
  "lists it once: %o",
  (second) => {
    const rows = [rowOf("a", {}), rowOf("b", second)];
    const { problems } = checkNodes(rows, [...rows, ...rows].map(restartOf), 0);
    expect(problems.map(({ text }) => text)).toEqual(["Child prices of a went down 2 times in 5 min: no feed"]);
  },
);
