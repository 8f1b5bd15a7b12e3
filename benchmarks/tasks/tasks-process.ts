/** A process of the benchmark `tasks`. */
import { answering, requests } from "../agreement/logging.js";
import type { Setting } from "../agreement/setting.js";
import { answerParent, programInput, reportToParent } from "../harness/child-process.js";
import { backlog, host } from "./board-host.js";
import { claiming, contending, flowing, telling, working } from "./board-users.js";
import { recorded, recording } from "./floor.js";
import { bullMq, kvClaiming } from "./rivals.js";

const ROLES = {
  answering,
  requests,
  recording,
  recorded,
  host,
  backlog,
  claiming,
  contending,
  flowing,
  telling,
  working,
  bullMq,
  kvClaiming,
};

export type Role = keyof typeof ROLES;

const { role, ...setting } = programInput() as Setting & { readonly role: Role };
answerParent(await ROLES[role](setting));
reportToParent({ ready: true });
