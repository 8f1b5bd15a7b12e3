/** What holds where a user says nothing: of a node, of a child, of its supervision and of retries. Times in milliseconds. */
export const NODE_DEFAULTS = {
  acceptJoining: true,
  childrenMax: 10_000,
  clientsMax: 10_000,
  directSessionsMax: 10_000,
  version: "",
  forgetJoinedAfterMs: 300_000,
  thresholds: { degraded: { count: 1 }, failed: { fraction: 1 } },
  initTimeoutMs: 10_000,
  recoveryTimeoutMs: null,
  cleanupTimeoutMs: 5_000,
  commandTimeoutMs: 30_000,
  hopsMax: 32,
  shutdownTimeoutMs: 10_000,
  backoff: { baseMs: 200, maxMs: 30_000 },
  heartbeat: { minMs: 500, maxMs: 2_000 },
  failureDetector: { pauseMs: 1_000, deadMs: 10_000 },
  handoverMs: 30_000,
  onFailed: "recover",
  onOrphaned: "continue",
  autonomous: false,
  concurrency: 256,
  queueMax: 1_024,
  linkQueueMax: 4_096,
  outcomesMax: 10_000,
  outcomesMaxBytes: 16_777_216,
  abandonedHandlersMax: 100,
} as const;

export const CHILD_DEFAULTS = {
  restart: "permanent",
  shutdown: 5_000,
  significant: false,
  critical: false,
  startTimeoutMs: 15_000,
} as const;

export const SUPERVISION_DEFAULTS = {
  strategy: "one_for_one",
  childIntensity: 3,
  periodMs: 30_000,
  backoff: { baseMs: 100, maxMs: 30_000 },
  stableMs: 10_000,
  cooldownMs: null,
  autoShutdown: "never",
  adoptionMs: 1_000,
} as const;

export const RETRY_DEFAULTS = { attemptsMax: 10, baseMs: 100, maxMs: 5_000 } as const;

/** What the option `detection` stands for. */
export const DETECTION_PRESETS = {
  patient: { heartbeat: NODE_DEFAULTS.heartbeat, failureDetector: NODE_DEFAULTS.failureDetector },
  // A silent peer is asked within 0.6 s, and a server that stands still is found out 2 s later: before anybody is dead.
  fast: { heartbeat: { minMs: 100, maxMs: 400 }, failureDetector: { pauseMs: 400, deadMs: 2_800 } },
} as const;
