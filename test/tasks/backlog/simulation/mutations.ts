/** Known bugs of the backlog. */
import type { Edit, Mutation } from "../../../simulation/mutations/mutation.js";

const OUTBOX = "machines/tasks/backlog/outbox.ts";
const WRITER = "src/tasks/backlog/table-writer.ts";
const FEEDER = "src/tasks/backlog/feeder.ts";

const BUGS: readonly (Edit & Pick<Mutation, "name" | "bug">)[] = [
  {
    name: "receipts-lost",
    bug: "a new root forgets the receipts, and admits their rows again",
    file: "machines/tasks/backlog/feeder-requests.ts",
    find: "  window.clear();",
    replace: "  window.clear(); markWritten(board, pendingOf(board).flushed, pendingOf(board).receipts);",
  },
  {
    name: "unconfirmed-write",
    bug: "rows are deleted before the decision that admits them counts",
    file: WRITER,
    find: 'machine.decide({ type: "backlog.pending",',
    replace: 'machine.peek({ type: "backlog.pending",',
  },
  {
    name: "no-tombstone",
    bug: "the record of a deleted task stays",
    file: "machines/tasks/backlog/records.ts",
    find: "if (board.window !== null) board.set(DELETED",
    replace: "if (false) board.set(DELETED",
  },
  {
    name: "no-resync",
    bug: "a new root does not write the records that the former one had not written",
    file: WRITER,
    find: "await this.#resync();",
    replace: "this.#written = null;",
  },
  {
    name: "records-unwritten",
    bug: "a task is evicted although the write of its record has failed",
    file: WRITER,
    find: "table.write(from, change)",
    replace: "table.write(from, change).catch(() => true)",
  },
  {
    name: "inbox-by-cursor",
    bug: "the inbox is read after the last number that was seen",
    file: FEEDER,
    find: "this.#port.table.readInbox(ROWS_MAX);",
    replace: `this.#port.table.readInbox(ROWS_MAX).then((all) => {
      const rows = all.filter(({ number }) => number > (this.seen ?? 0));
      this.seen = rows.at(-1)?.number ?? this.seen;
      return rows;
    });`,
  },
  {
    name: "inbox-not-deduplicated",
    bug: "a row of the inbox is not compared with the backlog",
    file: FEEDER,
    find: 'await this.#port.table.find(ids, keys, "backlog");',
    replace: "[];",
  },
  {
    name: "create-skips-inbox",
    bug: "a create takes the id of a committed row of the inbox",
    file: "machines/tasks/backlog/client-requests.ts",
    find: "    // No task has an id that",
    replace: "    if (matchingLanes(board, { state: null }).length === 0) return;\n    //",
  },
  {
    name: "lookup-races",
    bug: "rows are read for a request while the feeder moves them",
    file: FEEDER,
    find: "this.#turns.runLookup(lookUp)",
    replace: "new SerialQueue().run(lookUp)",
  },
  {
    name: "overtakes-backlog",
    bug: "a new task takes free room at the root although its lane has rows",
    file: OUTBOX,
    find: 'if (findLane(board, "due", row) !== undefined) return "due";',
    replace: "",
  },
  {
    name: "overtakes-inbox",
    bug: "a task with a limit of 1 is created before the committed rows of the inbox",
    file: FEEDER,
    find: "followsInbox ? await",
    replace: "false ? await",
  },
  {
    name: "due-task-overtakes-inbox",
    bug: "a delayed task with a limit of 1 starts before the committed rows of the inbox",
    file: FEEDER,
    find: "last: await this.#lastSerial(null) }",
    replace: "last: null }",
  },
  {
    name: "late-commit-overtakes",
    bug: "a task whose transaction commits late goes before one that was accepted meanwhile",
    file: "machines/tasks/backlog/inbox-order.ts",
    find: 'if (atMs > latestCallMs(board)) board.set(LATEST_CALL, "", atMs);',
    replace: 'board.set(LATEST_CALL, "", atMs);',
  },
  {
    name: "retry-forgets-attempts",
    bug: "a retry from the backlog counts its attempts afresh",
    file: "machines/tasks/backlog/retries.ts",
    find: "  board.setStand(id, toStand(stand));",
    replace: "",
  },
  {
    name: "reschedule-keeps-row",
    bug: "a rescheduled task returns to the backlog with its former delay",
    file: "machines/tasks/rescheduling.ts",
    find: "  board.add(id, row);",
    replace: "",
  },
  {
    name: "overtakes-other-lane",
    bug: "a task passes its limit of 1 although another type has an earlier row",
    file: "machines/tasks/predecessors.ts",
    find: "return stall === null ?",
    replace: "return true ?",
  },
  {
    name: "reminders-fill-window",
    bug: "delayed tasks that never leave the root keep due ones out",
    file: "machines/tasks/backlog/room.ts",
    find: "return { state, own",
    replace: `return { state, own: own +
      Array.from(board.tasks.entries()).filter(([id]) => board.stand(id).state === "delayed" &&
        (board.task(id).replace ?? board.task(id).debounce) !== null).length`,
  },
  {
    name: "selection-skips-rows",
    bug: "a bulk cancellation by id selects only one page of each lane",
    file: "machines/tasks/bulk-by-id.ts",
    find: "Math.max(number, cursors.get(lane) ?? 0)",
    replace: "Infinity",
  },
];

export const BACKLOG_MUTATIONS: readonly Mutation[] = BUGS.map(({ name, bug, ...edit }) => ({
  name,
  bug,
  edits: [edit],
  withinSeeds: 300,
}));
