/** Known bugs of `linkTasks`. */
import type { Mutation } from "../mutations/mutation.js";

export const LINK_MUTATIONS: readonly Mutation[] = [
  {
    name: "copy-not-held",
    bug: "a copy is forgotten after its retention, although its original has not ended",
    edits: [
      {
        file: "machines/tasks/links/copies.ts",
        find: "if (held === undefined) hold(board, link, copy);",
        replace: "",
      },
    ],
    withinSeeds: 100,
  },
  {
    name: "copy-never-released",
    bug: "a copy stays held after its original has ended",
    edits: [
      {
        file: "machines/tasks/links/copies.ts",
        find: "request.copy)) releaseHold(board, request.copy);",
        replace: "request.copy)) void releaseHold;",
      },
    ],
    withinSeeds: 100,
  },
  {
    name: "link-frees-permits",
    bug: "an original gives up its limit when its link returns it",
    edits: [
      {
        file: "machines/tasks/ends.ts",
        find: "if (mayHaveCopy(board, task)) return returnClaim(board, claim);",
        replace: "",
      },
    ],
    withinSeeds: 100,
  },
  {
    name: "linked-task-cancelled-as-waiting",
    bug: 'ifState: "waiting" cancels an original whose copy may be running',
    edits: [
      {
        file: "machines/tasks/creation.ts",
        find: 'return isLinked ? "running" : board.stand(id).state;',
        replace: "return board.stand(id).state;",
      },
    ],
    withinSeeds: 100,
  },
  {
    name: "late-completion-unrecorded",
    bug: "a copy that completes after its original was cancelled leaves no record",
    edits: [
      {
        file: "machines/tasks/links/originals.ts",
        find: "if (board.has(id)) return;\n  const fitted",
        replace: "return;\n  const fitted",
      },
    ],
    withinSeeds: 100,
  },
  {
    name: "handler-not-awaited",
    bug: "a cancelled copy ends at once, so the result of its running handler is dropped",
    edits: [
      {
        file: "src/tasks/links/transfer.ts",
        find: "{ awaitsHandler: true }",
        replace: "{}",
      },
    ],
    withinSeeds: 100,
  },
  {
    name: "linked-task-expires",
    bug: "waitMs still counts after a link has had the task",
    edits: [
      {
        file: "machines/tasks/limits/admission.ts",
        find: "waitMs === null || mayHaveCopy(board, task)",
        replace: "waitMs === null",
      },
      {
        file: "machines/tasks/waits.ts",
        find: "task.waitMs === null || mayHaveCopy(board, task)",
        replace: "task.waitMs === null",
      },
    ],
    withinSeeds: 100,
  },
  {
    name: "copies-beyond-slots",
    bug: "after an outage a link creates new copies, although its earlier ones still fill its slots",
    edits: [
      {
        file: "src/tasks/links/transfer.ts",
        find: "await copySlots.acquire(this.copy, claim.assignment.type, signal);",
        replace: "void copySlots;",
      },
    ],
    withinSeeds: 100,
  },
  {
    name: "link-takes-any-task",
    bug: "a link also takes tasks that do not need exactly its site",
    edits: [
      {
        file: "src/tasks/links/link-direction.ts",
        find: "{ site: link, [SITE_ONLY]: true }",
        replace: "{ site: link }",
      },
    ],
    withinSeeds: 100,
  },
  {
    name: "site-of-every-copy",
    bug: "a handler at a site is told that a site has sent its task",
    edits: [
      {
        file: "machines/tasks/links/tables.ts",
        find: "return terms?.link === by ? (by ?? undefined) : undefined;",
        replace: "return terms?.link;",
      },
    ],
    withinSeeds: 100,
  },
  {
    name: "copy-needs-no-grant",
    bug: "a site may send copies of a type that is not in creates",
    edits: [
      {
        file: "machines/grants/link-access.ts",
        find: 'refuseUnlisted(access, "creates", "create tasks of the type", copy.type) ??',
        replace: "",
      },
    ],
    withinSeeds: 100,
  },
  {
    name: "copy-beyond-quota",
    bug: "copies do not count against the quota of their site",
    edits: [
      {
        file: "machines/grants/link-access.ts",
        find: "admitTask(access, board, copy)",
        replace: "null",
      },
    ],
    withinSeeds: 100,
  },
];
