import type { TaskRequest } from "../../../machines/tasks/requests.js";
import { isTrendRequest } from "../../../machines/tasks/reading/trend.js";

/** Whether the request only shows or counts many tasks. */
export function isOverview(request: TaskRequest): boolean {
  return ["task.list", "task.latest", "task.stats", "queue.list"].includes(request.type) || isTrendRequest(request);
}
