/** Known bugs of the board and its client. */
import type { Edit, Mutation } from "../../../simulation/mutations/mutation.js";

const BUGS: readonly (Edit & Pick<Mutation, "name" | "bug">)[] = [
  {
    name: "kill-costs-attempt",
    bug: "an attempt that ends with its worker counts as failed",
    file: "machines/tasks/ends.ts",
    find: "takeBack(board, task, { interruptions });",
    replace: "takeBack(board, task, { interruptions, attempts: interruptions });",
  },
  {
    name: "deploy-costs-attempt",
    bug: "a handler that ends with its node has failed",
    file: "src/services/tasks/task-worker.ts",
    find: "claim.isAborted || !claim.isOpen ?",
    replace: "!claim.isOpen ?",
  },
  {
    name: "claims-outlive-lease",
    bug: "what a dead process had stays with it",
    file: "machines/tasks/workers.ts",
    find: "    interruptClaim(board, claim);",
    replace: "",
  },
  {
    name: "deploy-takes-claims",
    bug: "a new process gets what the older one at its path still runs",
    file: "machines/tasks/workers.ts",
    find: "if (former !== undefined) unregister(board, former);",
    replace: "if (former !== undefined) endLease(board, former.lease);",
  },
  {
    name: "limit-by-one",
    bug: "one more task of a key runs than may",
    file: "machines/tasks/queues.ts",
    find: "taken >= max",
    replace: "taken > max",
  },
  {
    name: "permit-freed-early",
    bug: "a key is free when a task is revoked, before its handler has ended",
    file: "machines/tasks/ends.ts",
    find: "board.setClaim({ ...claim, isVoid: true });",
    replace:
      "board.setClaim({ ...claim, isVoid: true, key: null }); if (claim.key !== null) freePermit(board, claim.key);",
  },
  {
    name: "cost-ignored",
    bug: "a waiting task goes to a worker with too few slots free",
    file: "machines/tasks/queues.ts",
    find: "queue.cost > room || ",
    replace: "",
  },
  {
    name: "void-completion-counts",
    bug: "a worker hears that it has completed what was cancelled",
    file: "machines/tasks/attempts.ts",
    find: "return claim.isVoid ? VOID : NOTED;",
    replace: "return NOTED;",
  },
  {
    name: "second-claim-wins",
    bug: "who claims a running task takes it from its owner",
    file: "machines/tasks/attempts.ts",
    find: '  if (stand.state !== "waiting")',
    replace:
      '  if (stand.state === "running") releaseClaim(board, board.claim(stand.lease, stand.token), null);\n  else if (stand.state !== "waiting")',
  },
  {
    name: "early-revocation-lost",
    bug: "a revocation that overtakes its claim is dropped",
    file: "src/services/tasks/task-crew.ts",
    find: "if (message !== undefined) this.revoked(claim.token, message);",
    replace: "",
  },
  {
    name: "handler-not-told",
    bug: "a handler's signal does not abort when its lease is lost",
    file: "src/services/tasks/task-crew.ts",
    find: "else if (line !== this.#watched) this.#watch(line, signal);",
    replace: "",
  },
  {
    name: "no-new-registration",
    bug: "a worker that has lost its lease is gone for good",
    file: "src/services/tasks/task-worker.ts",
    find: "this.#claimTimeoutMs > 0",
    replace: "false",
  },
  {
    name: "asks-forgotten",
    bug: "a worker that registers anew does not ask for those who wait",
    file: "src/services/tasks/task-worker.ts",
    find: "if (this.#waiters.size > 0) this.#ask(this.#waiters.size);",
    replace: "",
  },
  {
    name: "result-not-followed",
    bug: "a creator that has lost its lease never hears of the end",
    file: "src/services/tasks/followed-tasks.ts",
    find: "follower.round !== null",
    replace: "false",
  },
  {
    name: "former-end",
    bug: "who has redriven a task gets the end that it had before",
    file: "src/services/tasks/followed-tasks.ts",
    find: " || end.round < round",
    replace: "",
  },
  {
    name: "created-twice",
    bug: "a creation that is repeated under a new lease gets a new id",
    file: "src/services/tasks/task-creator.ts",
    find: 'if (task.id === "")',
    replace: 'if (wish.id === "")',
  },
  {
    name: "confirmed-before-sink",
    bug: "a witness confirms what its sink has not taken yet",
    file: "src/services/tasks/task-witness.ts",
    find: "await sink(entries)",
    replace: "void sink(entries)",
  },
];

export const BOARD_MUTATIONS: readonly Mutation[] = BUGS.map(({ name, bug, ...edit }) => ({
  name,
  bug,
  edits: [edit],
  withinSeeds: 400,
}));
