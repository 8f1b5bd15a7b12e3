/** What must hold of the board after every step, found by looking at everything: as the machine itself never does. */
import type { Worker } from "../../../machines/tasks/board.js";
import { missingLabel } from "../../../machines/tasks/fitting.js";
import type { RateLimit } from "../../../machines/tasks/requests.js";
import type { Stand, Task } from "../../../machines/tasks/rows.js";
import type { TaskBoard } from "./kit.js";

export function judge(board: TaskBoard): void {
  const wrong = [
    ...oneToken(board),
    ...noIdleness(board),
    ...limits(board),
    ...rates(board),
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

/** TK4 */
function* limits(board: TaskBoard): Iterable<string> {
  const keys = new Set(board.stands.map(([id]) => board.task(id).limit?.key ?? ""));
  for (const key of keys) {
    if (key === "") continue;
    const own = board.stands.filter(([id]) => board.task(id).limit?.key === key);
    const max = Math.max(...own.map(([id]) => board.task(id).limit?.max ?? 0));
    const running = board.claims.filter((claim) => claim.key === key).length;
    const next = own.filter(([id, { state }]) => state === "waiting" || isThrottled(board, id)).length;
    const permits = Number(board.tables.get("permits", key) ?? 0);
    if (running > max) yield `${running} with the key ${key} run, and ${max} may`;
    if (permits !== running + next) yield `${permits} permits for ${key}, but ${running} run and ${next} are next`;
    const held = board.rows(`limited ${key}`).map(([id]) => board.task(id).limit?.max ?? 0);
    if (held.length > 0 && permits < Math.min(...held)) yield `${held.length} wait for ${key}, which is free`;
  }
}

function isThrottled(board: TaskBoard, id: string): boolean {
  return board.tables.get(`throttled ${board.task(id).rateLimit?.key}`, id) !== undefined;
}

/** TK8: every allowance in use belongs to a waiting task, an unreported start or an open window. */
function* rates(board: TaskBoard): Iterable<string> {
  const limitsByKey = new Map(board.stands.map(([id]) => board.task(id).rateLimit).map((each) => [each?.key, each]));
  for (const [key, rateLimit] of limitsByKey) {
    if (key === undefined || rateLimit === null) continue;
    const waiting = board.stands.filter(
      ([id, { state }]) => state === "waiting" && board.task(id).rateLimit?.key === key,
    );
    const starting = board.rows("starting").filter(([, row]) => (row as RateLimit).key === key);
    const windows = board.rows("cooling").map(([, row]) => row as [string, number]);
    const cooling = windows.reduce((sum, [each, count]) => sum + (each === key ? count : 0), 0);
    const used = Number(board.tables.get("allowances", key) ?? 0);
    if (used !== waiting.length + starting.length + cooling || used > rateLimit.max)
      yield `${used} allowances of ${key} are in use`;
    if (used < rateLimit.max && board.tables.size(`throttled ${key}`) > 0) yield `tasks wait for ${key}, which is free`;
  }
}

/** TK9, and every limited task waits in exactly one place. */
function* pauses(board: TaskBoard): Iterable<string> {
  for (const [id, { state }] of board.stands) {
    const { type, limit, rateLimit } = board.task(id);
    const isPaused = board.view.isPaused(type);
    const tables = [`parked ${type}`, `limited ${limit?.key}`, `throttled ${rateLimit?.key}`];
    const places = tables.filter((table) => board.tables.get(table, id) !== undefined);
    if (places.length !== Number(state === "limited")) yield `${id} is ${state}, and waits in [${places.join()}]`;
    if (places[0] === tables[0] && !isPaused) yield `${id} is parked, and ${type} is not paused`;
    if (isPaused && state === "waiting" && (limit ?? rateLimit) !== null) yield `${id} is paused, and holds its limits`;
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
