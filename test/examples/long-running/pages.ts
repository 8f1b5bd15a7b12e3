/** The long-running programs of the README and the manual. Only this table names their pages. */
import {
  billing,
  chat,
  nightlyReport,
  probedServer,
  shopOnFolder,
  shopOnNats,
  shopOnPostgres,
  taskQueue,
} from "./app-scenarios.js";
import type { Deployment } from "./deployment.js";
import {
  embeddedServices,
  marketData,
  parentOverNats,
  poolAndWorker,
  supervisedChildren,
  supervisedExecutable,
  supervisedPrices,
} from "./tree-scenarios.js";

interface Scenario {
  readonly page: string;
  /** The page's long-running files that the scenario runs. */
  readonly files: readonly string[];
  readonly run: (deployment: Deployment) => Promise<void>;
}

export const SCENARIOS: readonly Scenario[] = [
  { page: "../README.md", files: ["parent.mts"], run: parentOverNats },
  { page: "nodes-tutorial.md", files: ["socket.ts", "main.ts"], run: marketData },
  { page: "guides/from-parts.md", files: [], run: poolAndWorker },
  { page: "guides/embedding.md", files: ["service.mts", "orders.mts", "shop.mts"], run: embeddedServices },
  { page: "getting-started.md", files: ["tree.ts"], run: supervisedPrices },
  { page: "getting-started.md", files: ["server.ts"], run: shopOnPostgres },
  { page: "getting-started.md", files: ["server.ts"], run: shopOnNats },
  { page: "guides/live-actors.md", files: ["server.mts"], run: chat },
  { page: "guides/tasks.md", files: ["app.ts"], run: taskQueue },
  { page: "guides/schedules.md", files: ["app.ts"], run: nightlyReport },
  { page: "operations/production.md", files: ["server.ts"], run: probedServer },
  { page: "getting-started.md", files: ["server.ts"], run: shopOnFolder },
  { page: "guides/workflows.md", files: ["shop.ts"], run: billing },
  { page: "guides/supervision.md", files: ["shop.ts"], run: supervisedChildren },
  { page: "guides/supervision.md", files: [], run: supervisedExecutable },
];
