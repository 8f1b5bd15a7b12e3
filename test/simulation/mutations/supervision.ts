/** Known bugs of supervision. */
import type { Mutation } from "./mutation.js";

export const SUPERVISION_MUTATIONS: readonly Mutation[] = [
  {
    name: "restart-after-shutdown",
    bug: "a scheduled restart happens although the supervisor has ended",
    withinSeeds: 40,
    edits: [
      {
        file: "machines/supervision/child-control.ts",
        find: "    this.order.isHalted = true;\n    for (const child of this.order.all()) {\n",
        replace: "    for (const child of this.order.all()) {\n",
      },
    ],
  },
  {
    name: "start-failures-not-counted",
    bug: "a start that fails does not burn the budget",
    withinSeeds: 300,
    edits: [
      {
        file: "machines/supervision/supervisor.ts",
        find: "const excess = child.lacksDependency ? null",
        replace: 'const excess = child.lacksDependency || exit.reason.startsWith("start failed") ? null',
      },
    ],
  },
  {
    name: "one-restart-too-many",
    bug: "one more restart is borne than the intensity says",
    withinSeeds: 60,
    edits: [
      {
        file: "machines/supervision/restart-intensity.ts",
        find: "return history.length > options.intensity;",
        replace: "return history.length > options.intensity + 1;",
      },
      {
        file: "machines/supervision/restart-intensity.ts",
        find: "if (history.length > options.intensity + 1) history.shift();",
        replace: "if (history.length > options.intensity + 2) history.shift();",
      },
    ],
  },
  {
    name: "gives-up-in-silence",
    bug: "a supervisor whose restarts are used up does not fail",
    withinSeeds: 300,
    edits: [
      {
        file: "machines/supervision/supervisor.ts",
        find: '    children.emit({ type: "supervisor.failed", reason, exit });\n',
        replace: "",
      },
    ],
  },
  {
    name: "replacement-before-exit",
    bug: "a child that failed is replaced before its process has certainly ended",
    withinSeeds: 40,
    edits: [
      {
        file: "src/tree/supervision/supervision.ts",
        find: "else if (incarnation?.hasStarted === true) this.#do(this.#machine.ending(id, exit, this.nowMs, { kill }));",
        replace: `else if (incarnation?.hasStarted === true) {
      this.#do(this.#machine.ending(id, exit, this.nowMs, { kill }));
      this.#exited(id, incarnation, exit);
    }`,
      },
    ],
  },
  {
    name: "owned-outlives-parent",
    bug: "a node that ends leaves its own children alive",
    withinSeeds: 40,
    edits: [
      {
        file: "src/tree/node/ending/departure.ts",
        find: "if (owned.hasActive) await this.#shutdown(why, ({ id }) => owned.isActive(id));",
        replace: "",
      },
      {
        file: "src/tree/node/ending/ending.ts",
        find: "if (!owned.hasActive) return this.#childrenGone(reason);",
        replace: "if (!owned.hasActive || this.#port.core.isOver) return this.#childrenGone(reason);",
      },
    ],
  },
  {
    name: "one-for-all-forgets-a-sibling",
    bug: "one_for_all restarts only the siblings that come after the failed child",
    withinSeeds: 100,
    edits: [
      {
        file: "machines/supervision/supervisor.ts",
        find: 'let isAffected = this.#options.strategy === "one_for_all";',
        replace: "let isAffected = false;",
      },
    ],
  },
];
