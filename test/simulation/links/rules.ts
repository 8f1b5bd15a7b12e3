/** The rules that a run with linked sites is judged by. `machines/tasks/links/requests.ts` defines the terms. */
export type LinkRule =
  /** Each accepted task ends, for a reason of its own: its handler's result or error, a cancellation or its `waitMs`. */
  | "not-lost"
  /** A task has one copy. Only a retry by hand, a wipe or a restore can make another, if no queue keeps the first. */
  | "one-copy"
  /** Under a limit of 1, a task starts only after the earlier ones of its priority have had their last attempt. */
  | "in-order"
  /** Under a limit of 1, no task starts between another's first attempt and the end of its last. */
  | "within-limit"
  /** A link never has more unfinished copies of one type than `slots`, in either direction. */
  | "within-slots"
  /** A task that has expired, or was cancelled with `ifState: "waiting"`, has not run. */
  | "never-ran"
  /** A completed copy completes its original, or else leaves an `ft.completedLate`. Nothing else leaves one. */
  | "completion-shown"
  /** If a cancelled task's handler returns, an `ft.completedLate` says so. `unlisted-effects.ts` has the exceptions. */
  | "effect-listed"
  /** A handler's `site` is the site that has sent the task, and otherwise null. */
  | "true-site"
  /** A site runs only the tasks that need exactly that site. */
  | "own-tasks"
  /** Head office takes only the copies that a site's grant and quota allow. */
  | "granted"
  /** In the end no queue has a hold, a claim or a link's row about a task. */
  | "nothing-left"
  | "no-uncaught";
