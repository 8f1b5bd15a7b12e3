/** What must hold of the board after every step, found by looking at everything: as the machine itself never does. */
import type { Worker } from "../../../machines/tasks/board.js";
import { missingLabel } from "../../../machines/tasks/limits/fitting.js";
import { type Gate, gateOf, gateWaitOf, linesAt } from "../../../machines/tasks/limits/limit-lines.js";
import type { RateLimit } from "../../../machines/tasks/requests.js";
import { isRate, limitsOf, type Stand, type Task } from "../../../machines/tasks/rows.js";
import type { TaskBoard } from "./kit.js";

export function judge(board: TaskBoard): void {
  const wrong = [
    ...oneToken(board),
    ...noIdleness(board),
    ...limits(board),
    ...noDeadlock(board),
    ...pauses(board),
    ...loads(board),
  ];
  if (wrong.length > 0) throw new Error(wrong.join("\n"));
}

/** TK1 */
function* oneToken(board: TaskBoard): Iterable<string> {
  const living = board.claims.filter((claim) => !claim.isVoid);
  for (const [id, { state, token, worker }] of board.stands) {
    const own = living.filter((claim) => claim.task === id);
    const isRight = state === "running" ? own.length === 1 && own[0]?.token === token : own.length === 0;
    if (!isRight) yield `${id} is ${state} at ${worker} with ${token}, and has the claims ${JSON.stringify(own)}`;
  }
}

/** TK3 */
function* noIdleness(board: TaskBoard): Iterable<string> {
  const { workers } = board;
  for (const [id, stand] of board.stands) {
    if (stand.state !== "waiting") continue;
    const task = board.task(id);
    if (board.view.isPaused(task.type)) continue;
    const able = workers.filter(
      ({ worker }) => isAble(worker, task) && board.tables.get("doubted", worker.lease) === undefined,
    );
    const free = able.filter(({ worker, load }) => {
      const room = worker.isPulling && load.asked === 0 ? 0 : worker.slots - load.used;
      return task.cost <= room && !isLeftToOthers(stand, worker, able.length);
    });
    if (free.length > 0) yield `${id} waits, and ${free.map((each) => each.id).join(", ")} could run it`;
  }
}

function isLeftToOthers({ avoids }: Stand, { worker }: Worker, able: number): boolean {
  return avoids === worker && able > 1;
}

function isAble(worker: Worker, { type, needs, cost, worker: only }: Task): boolean {
  const isNamed = only === null || only === worker.worker;
  const hasAll = missingLabel(worker.capabilities, needs) === null;
  return isNamed && hasAll && cost <= worker.slots && worker.types.includes(type);
}

/** The limits that a task holds while it does not run. */
function heldBy(board: TaskBoard, id: string, { state }: Stand): readonly Gate[] {
  const task = board.task(id);
  if (state === "waiting") return limitsOf(task).map(gateOf);
  const isThrottled = board.tables.get(`throttled ${task.rateLimit?.key}`, id) !== undefined;
  if (isThrottled && task.limit !== null) return [gateOf(task.limit)];
  return gateWaitOf(board.view, id)?.[1] ?? [];
}

/** TK4 and TK8: each permit and allowance in use belongs to a task, a claim or an open window. */
function* limits(board: TaskBoard): Iterable<string> {
  const { stands, view } = board;
  const held = stands.flatMap(([id, stand]) => heldBy(board, id, stand));
  const all = stands.flatMap(([id]) => limitsOf(board.task(id)));
  for (const [gate, limit] of new Map(all.map((each) => [gateOf(each), each]))) {
    const { key } = limit;
    const maxes = all.filter((each) => gateOf(each) === gate).map(({ max }) => max);
    const started = isRate(limit) ? startsOf(board, key) : claimsOf(board, key);
    const next = held.filter((each) => each === gate).length;
    const used = Number(board.tables.get(isRate(limit) ? "allowances" : "permits", key) ?? 0);
    if (used > Math.max(...maxes)) yield `${used} use ${gate}, and ${Math.max(...maxes)} may`;
    if (used !== started + next) yield `${used} use ${gate}, but ${started} have started and ${next} are next`;
    if (used < Math.min(...maxes) && linesAt(view, gate).length > 0) yield `tasks wait for ${gate}, which is free`;
  }
}

function claimsOf(board: TaskBoard, key: string): number {
  return board.claims.filter((claim) => claim.key === key || claim.moreKeys?.includes(key) === true).length;
}

function startsOf(board: TaskBoard, key: string): number {
  const starting = board.rows("starting").flatMap(([, row]) => row as RateLimit | RateLimit[]);
  const windows = board.rows("cooling").map(([, row]) => row as [string, number]);
  const cooling = windows.reduce((sum, [each, count]) => sum + (each === key ? count : 0), 0);
  return starting.filter((each) => each.key === key).length + cooling;
}

/** TK13: waits at a gate whose holders wait for nothing will end. Without them, no wait may be left. */
function* noDeadlock(board: TaskBoard): Iterable<string> {
  let waits = board.stands.flatMap(([id, stand]) => {
    if (stand.state !== "limited") return [];
    const gate = gateWaitOf(board.view, id)?.[0] ?? `throttle ${board.task(id).rateLimit?.key}`;
    return heldBy(board, id, stand).map((held) => ({ id, held, gate }));
  });
  for (let rounds = waits.length; rounds > 0; rounds -= 1) {
    const held = new Set<string>(waits.map((wait) => wait.held));
    waits = waits.filter(({ gate }) => held.has(gate));
  }
  if (waits.length > 0) yield `${waits.map(({ id }) => id).join(", ")} wait for each other`;
}

/** TK9, and every limited task waits in exactly one place. */
function* pauses(board: TaskBoard): Iterable<string> {
  for (const [id, { state }] of board.stands) {
    const task = board.task(id);
    const { type, limit, rateLimit } = task;
    const isPaused = board.view.isPaused(type);
    const tables = [`parked ${type}`, `limited ${limit?.key}`, `throttled ${rateLimit?.key}`, "at gate"];
    const places = tables.filter((table) => board.tables.get(table, id) !== undefined);
    if (places.length !== Number(state === "limited")) yield `${id} is ${state}, and waits in [${places.join()}]`;
    if (places[0] === tables[0] && !isPaused) yield `${id} is parked, and ${type} is not paused`;
    if (isPaused && state === "waiting" && limitsOf(task).length > 0) yield `${id} is paused, and holds its limits`;
  }
}

function* loads(board: TaskBoard): Iterable<string> {
  for (const { id, worker, load } of board.workers) {
    const own = board.claims.filter((each) => each.worker === id && each.lease === worker.lease);
    const used = own.reduce((sum, claim) => sum + claim.cost, 0);
    if (used !== load.used) yield `${id} counts ${load.used} slots in use, and it is ${used}`;
    // A task that runs alone is charged all slots on top of those in use.
    const shared = own.filter(({ cost }) => cost < worker.slots).reduce((sum, claim) => sum + claim.cost, 0);
    if (shared > worker.slots || used >= 2 * worker.slots) yield `${id} runs ${used} in ${worker.slots} slots`;
  }
}
