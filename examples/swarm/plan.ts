// The work as a DAG. A stream starts when its dependencies have landed, so its worktree has their commits.
export const BRANCH = "swarm";

export const STREAMS = [
  { id: "api", type: "agent" },
  { id: "tests", type: "agent" },
  { id: "deploy", type: "agent" },
  { id: "manual", type: "agent", dependencies: ["api", "tests", "deploy"] },
  { id: "search", type: "agent", dependencies: ["manual"] },
  { id: "export", type: "agent", dependencies: ["manual"] },
  { id: "release", type: "agent", dependencies: ["search", "export"] },
];
