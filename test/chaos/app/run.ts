/**
 * One chaos run of an application. Replicas work under faults while an operator acts and takes a backup. When the work
 * has ended, the run reads what is stored, restores the backup, and reads again. `judge.ts` judges the records.
 *
 * Every wait has a limit, so a run always ends with a verdict. A wait that reaches its limit is recorded as a stall.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { seededRandom } from "fractal-tree/testing";
import { PATIENCE_MS } from "../../support/patience.js";
import { ProcessJournal, readJournals } from "../process-journal.js";
import { sharedNowMs } from "../records.js";
import { UsageError } from "../usage-error.js";
import { CALM_MS } from "./calm.js";
import { cloudFaultsOf } from "./cloud-faults.js";
import { falseEvidenceFaults } from "./false-evidence.js";
import { deploysOf, type Faults, faultsOf, type Target } from "./faults.js";
import { Fleet } from "./fleet.js";
import { unfinishedIn } from "./judge.js";
import { networkFaultsOf } from "./network-faults.js";
import { Network } from "./network.js";
import { between, measuresWaits, pick, planOf, type PlanOptions, shuffled } from "./plan.js";
import { type Action, type AppEvent, recordsOf, type Stored } from "./records.js";
import { Database, Folder, JetStream } from "./storage.js";

export interface AppChaosOptions extends PlanOptions {
  /** Folder of the compiled programs. */
  readonly programs: string;
  /** How long new faults begin, in milliseconds. */
  readonly forMs: number;
  readonly tell: (line: string) => void;
}

interface World extends Target, Pick<AppChaosOptions, "programs" | "forMs" | "tell"> {
  readonly folder: string;
  readonly faults: Faults;
  /** So many faults come even if that takes longer than `forMs`. */
  readonly faultsMin: number;
}

/** From this length on, a run that measures waits has every kind of fault. */
const EVERY_FAULT_MS = 10 * 60_000;
/** The share of faults after which the application gets time to work undisturbed. The others pile up. */
const RESTED = 0.5;
const RESTED_DEPLOYS = 0.2;
const OPERATOR_PAUSE_MAX_MS = 4_000;
const RESUME_MS = 60_000;
/** Longer than the root waits before it sweeps the checkpoints that a crash has left behind. */
const STUCK_MIN_MS = 40_000;
const READ_PAUSE_MS = 1_500;
/** In the order in which the manual gives them. */
const REMEDIES: readonly Action[] = ["resumeType", "retryAll", "resumeAll"];
const USUAL_ACTIONS: readonly Action[] = [...REMEDIES, "cancelTask", "deleteActor"];
const ACTIONS: readonly Action[] = [...USUAL_ACTIONS, ...USUAL_ACTIONS, "pauseType", "resumeType"];

/** Resolves with the folder that has the journals of the run. */
export async function runAppChaos(options: AppChaosOptions): Promise<string> {
  const { programs, seed, forMs, tell } = options;
  const folder = await mkdtemp(join(tmpdir(), `fractal-tree-app-chaos-${seed}-`));
  const random = seededRandom(seed);
  const plan = planOf(options, random);
  const journal = new ProcessJournal<AppEvent>(folder, "driver");
  journal.write({ type: "planned", plan });
  tell(JSON.stringify(plan));
  await using network = plan.hosts === undefined ? null : await Network.start(plan.hosts);
  await using storage = await {
    postgres: () => Database.start(folder, network, plan),
    folder: () => new Folder(programs, folder, random),
    jetstream: () => (network === null ? JetStream.start(programs, folder) : null),
  }[plan.storage]();
  using fleet = new Fleet({
    programs,
    plan,
    addressFor: (replica) =>
      storage instanceof Database && !measuresWaits(plan)
        ? storage.addressFor(replica)
        : (storage?.address ?? "jetstream"),
    natsUrl: () => (storage instanceof JetStream ? storage.url : network?.cluster?.urls.join(",")),
    network,
    folder,
    random,
    journal,
  });
  const target = { plan, fleet, storage, random, journal };
  const faults = chosen(possibleFaults(target, network, forMs), options.faults);
  const needsAll =
    options.faults !== undefined || plan.hasOnlyDeploys === true || (measuresWaits(plan) && forMs >= EVERY_FAULT_MS);
  const world = {
    ...target,
    programs,
    forMs,
    tell,
    folder,
    faults,
    faultsMin: needsAll ? Object.keys(faults).length : 1,
  };
  try {
    await work(world);
    await settle(world);
    await restore(world);
  } catch (error) {
    journal.write({ type: "stalled", what: String(error) });
  }
  await fleet.endAll("SIGKILL");
  return folder;
}

function possibleFaults(target: Target, network: Network | null, forMs: number): Faults {
  if (network !== null) return networkFaultsOf({ ...target, network });
  const { storage, plan } = target;
  if (plan.hasOnlyDeploys === true) return deploysOf(target);
  if (storage instanceof Database && storage.managed !== null) return cloudFaultsOf(target, storage.managed, forMs);
  const hasWitness = storage instanceof Database && plan.roles.length > 1;
  return { ...faultsOf(target), ...(hasWitness && falseEvidenceFaults(target, storage)) };
}

function chosen(faults: Faults, names: readonly string[] = Object.keys(faults)): Faults {
  const known = Object.keys(faults);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) throw new UsageError(`this run has no fault "${unknown}", only ${known.join(", ")}`);
  return Object.fromEntries(Object.entries(faults).filter(([name]) => names.includes(name)));
}

async function work(world: World): Promise<void> {
  const { fleet, tell } = world;
  await fleet.fill();
  await fleet.askAny("createActors");
  await fleet.startLoad();
  if (measuresWaits(world.plan)) await fleet.askAll("probe");
  const over = new AbortController();
  const operating = operate(world, over.signal);
  const approving = runApprover(world, over.signal);
  await injectFaults(world).finally(() => over.abort());
  tell("the faults have ended");
  await restartIfStalled(world, () => Promise.all([operating, approving, fleet.stopLoad()]));
}

async function injectFaults(world: World): Promise<void> {
  const { plan, fleet, forMs, random, tell, journal } = world;
  const faults = Object.entries(world.faults);
  const startedMs = performance.now();
  const elapsedMs = (): number => performance.now() - startedMs;
  let backupAtMs = (0.2 + 0.8 * random()) * forMs;
  // The first calm time shows how long a task usually takes.
  await sleep((plan.isCloud === true ? 2 : 1) * plan.failoverMs);
  let next: typeof faults = [];
  for (let count = 0; count < world.faultsMin || elapsedMs() < forMs; count++) {
    // Each kind of fault comes once before any comes again.
    if (next.length === 0) next = shuffled(random, faults);
    const [what, inject] = next.pop() as (typeof faults)[number];
    tell(`${Math.round(elapsedMs() / 1_000)} s: ${what}`);
    journal.write({ type: "fault", what });
    await restartIfStalled(world, () => inject().then(() => fleet.fill()));
    journal.write({ type: "recovered", what });
    const rests = random() < (plan.hasOnlyDeploys === true ? RESTED_DEPLOYS : RESTED);
    const isBackupDue = elapsedMs() >= backupAtMs;
    // A measured fault begins only when all replicas serve, so that the wait for service is its own.
    if (rests || isBackupDue || measuresWaits(plan))
      await restartIfStalled(world, () => fleet.askAll("probe", RESUME_MS));
    const pause = sleep(rests ? plan.failoverMs + CALM_MS + 1_000 : random() * plan.failoverMs);
    if (isBackupDue) await backUp(world);
    if (isBackupDue) backupAtMs = Infinity;
    await pause;
  }
  if (backupAtMs < Infinity) await backUp(world);
}

/** Records a stall and does what an operator would, so that the rest of the run can still be judged. */
async function restartIfStalled({ fleet, journal, tell }: World, step: () => Promise<unknown>): Promise<void> {
  try {
    await step();
  } catch (error) {
    tell(`stalled: ${String(error)}`);
    journal.write({ type: "stalled", what: String(error) });
    await fleet.endAll("SIGKILL");
    await fleet.fill();
  }
}

/** The operator does one thing at a time, beside the faults. An action is lost if its replica ends. */
async function operate({ plan, fleet }: World, signal: AbortSignal): Promise<void> {
  const random = seededRandom(plan.seed + 1);
  while (!signal.aborted && plan.hasOnlyDeploys !== true) {
    const actions = random() < 0.05 ? (["declareSchedule", "removeSchedule"] as const) : ACTIONS;
    await fleet.askAny(pick(random, actions)).catch(() => {});
    await sleep(between(random, 0, OPERATOR_PAUSE_MAX_MS), null, { signal }).catch(() => {});
  }
}

/** Only where no waits are measured, because those runs have more processes than the machine has time for. */
async function runApprover({ plan, programs, storage, folder }: World, signal: AbortSignal): Promise<void> {
  if (!(storage instanceof Database) || measuresWaits(plan)) return;
  const program = join(programs, "test/chaos/app/approver.js");
  const child = fork(program, [storage.address, folder], { execArgv: [] });
  signal.addEventListener("abort", () => child.kill("SIGKILL"));
  await once(child, "exit");
}

async function backUp({ plan, storage, journal, fleet }: World): Promise<void> {
  if (storage === null || plan.hasOnlyDeploys === true) return;
  // Its backup reads several streams, and so must cope with messages that move between them.
  if (storage instanceof JetStream) fleet.askAny("sendBurst").catch(() => {});
  journal.write({ type: "backingUp", how: storage.backupMethod });
  await storage.backUp();
  journal.write({ type: "backedUp", how: storage.backupMethod });
}

async function restore(world: World): Promise<void> {
  const { plan, fleet, storage, journal, tell } = world;
  if (storage === null || plan.hasOnlyDeploys === true) return;
  tell(`restoring the backup (${storage.backupMethod})`);
  journal.write({ type: "restoring", how: storage.backupMethod });
  await fleet.endAll("SIGKILL");
  await storage.restore();
  const replica = await fleet.add("worker");
  await settle(world);
  await untilSingletonRuns(world, replica);
}

/** The restored lease of its former holder must end first. */
async function untilSingletonRuns({ folder }: World, replica: string): Promise<void> {
  for (const limitMs = sharedNowMs() + RESUME_MS; sharedNowMs() < limitMs; await sleep(READ_PAUSE_MS)) {
    const own = readJournals<AppEvent>(folder).filter(({ process }) => process === replica);
    if (recordsOf(own, "singletonDeclared").length === 0 || recordsOf(own, "singletonWrote").length > 0) return;
  }
  throw new Error("the singleton did not start after the restore");
}

/**
 * Applies the remedies and reads, until no work is unfinished or there has long been no progress. A restored queue first
 * repeats tasks that have already ended once, so the first start of any work since then is progress too.
 * Ticks never end, so they are none.
 */
async function settle({ plan, fleet, folder, journal }: World): Promise<void> {
  const stuckMs = Math.max(STUCK_MIN_MS, 15_000 + 5 * plan.failoverMs);
  const beganMs = sharedNowMs();
  const limitMs = beganMs + 3 * PATIENCE_MS + stuckMs;
  let progress = { count: Infinity, started: 0, atMs: 0 };
  for (; ; await sleep(READ_PAUSE_MS)) {
    const atMs = sharedNowMs();
    // A deploy must need no remedy.
    if (plan.hasOnlyDeploys !== true) for (const remedy of REMEDIES) await fleet.askAny(remedy);
    await fleet.askAny("wakeRemaining");
    await fleet.askAny("lookAtSettings");
    const read = { type: "read", stored: (await fleet.askAny("readStored")) as Stored } as const;
    const records = readJournals<AppEvent>(folder);
    const count = unfinishedIn([...records, { ...read, atMs: sharedNowMs(), process: "" }]);
    const works = records.flatMap((each) => (each.type === "started" && each.atMs > beganMs ? each.work : []));
    const started = new Set(works.filter((name) => !name.startsWith("tick@"))).size;
    if (count < progress.count || started > progress.started)
      progress = { count: Math.min(count, progress.count), started, atMs: sharedNowMs() };
    if (count === 0 || atMs > progress.atMs + stuckMs || atMs > limitMs) return journal.write(read);
  }
}
