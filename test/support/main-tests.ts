/**
 * The main tests of each system, which `npm test` runs: its ordinary use, its rules, and a sample of its simulation.
 * Each entry is a pattern below `test`, without `.test.ts`.
 */
const BY_SYSTEM: Readonly<Record<string, readonly string[]>> = {
  "the pure machines": ["machines/**/*"],
  supervision: [
    "tree/{conformance,scenarios,supervision/restarts}/*",
    "tree/supervision/{adoption,fencing,operations,order,outage,recovery,starts,stop-order}",
  ],
  "nodes and their sessions": [
    "tree/node/{conditions,failures,initialization,leaving,phases,shutdown,stop,truth}",
    "tree/node/documents/{child-documents,synchronization}",
    "tree/node/heartbeats/{heartbeats,lease-chain,silence}",
    "tree/node/membership/{autonomous,coming-back,deploys,duplicates,handovers,joined-children,orphans}",
    "tree/node/sessions/{acknowledging,channel,full-window,losses}",
    "tree/protocol/examples",
    "simulation/{regressions,fleet/simulation,peaks/simulation}",
  ],
  "calls and pools": [
    "tree/node/calls/{cancellation,commands,contracts,deadlines,delivery,fan-out,lost-answers,path-calls,requests,room}",
    "pools/{calls,direct/calls,members,simulation/simulation}",
    "clients/clients",
    "streams/{streams,ways}",
  ],
  "users' machines, events and asks": [
    "machine-nodes/{events,machine-node,node-children,orderly-stops}",
    "simulation/{children,machines}/simulation",
    "actors/asks/durable",
  ],
  "the root and confined children": [
    "root/{changing-roots,graceful-handover,hosting}",
    "root/confined/*",
    "confinement/*",
  ],
  "the log and Raft": ["log/{holder,memory-log,simulation/simulation,store}", "log/raft/{core,engine,members,*/*}"],
  "locks, barriers, elections and the store": [
    "coordination/{barriers,elections,guards,hold-lock,locks,replicas,simulation/simulation,store}",
  ],
  tasks: ["tasks/{dead-workers,failures,links/link-tasks,outages,tasks}", "tasks/**/simulation"],
  schedules: ["schedules/{machine,replace,timing}"],
  workflows: [
    "workflows/{definitions,orchestrating,running,simulation/simulation,steering}",
    "workflows/features/{deadlines,rules,saga-simulation}",
  ],
  workstreams: ["workstreams/{merge-crashes,simulation/simulation}"],
  "durable and live actors": [
    "actors/{cluster/failover,cluster/placement,handoffs/handoffs,simulation/simulation}",
    "actors/shard/{commit,events,messages,supervision,upgrades}",
    "actors/live/{one-replica,several-replicas,simulation/simulation}",
  ],
  applications: ["app/{access/denials,folders/folder,lifecycle,singletons/singletons}"],
  "the tools for users' tests": ["testing/{crashes/proof,test-actor,test-app,test-node-paths}"],
  "child processes and programs": ["processes/{program-health,separate-machines}"],
  NATS: ["nats/{connections/transport-default,path-calls,tasks}"],
  PostgreSQL: ["postgres/{durable-commit,hosted,tasks-in-sql}"],
  "inspection, metrics and the dashboard": [
    "inspection/{sequence,tree-view,watch}",
    "operations/{dashboard/crashes,observe/nodes,telemetry/metrics}",
  ],
  "the command line": ["cli/{machines,on-a-folder}"],
  "the gateway": ["web/gateway/{feeds,users}"],
  "the package": [
    "base/*",
    "nodes/health",
    "package/{layers,suites}",
    "platform/file-urls",
    "compat/{frozen-values,shown-names}",
  ],
};

export const MAIN_TESTS: readonly string[] = Object.values(BY_SYSTEM)
  .flat()
  .map((pattern) => `test/${pattern}.test.ts`);
