/** A process of the benchmark `agreement`. */
import { answerParent, programInput, reportToParent } from "../harness/child-process.js";
import { candidate, killing, takeovers } from "./failures.js";
import { bareClients, bareHost } from "./floor.js";
import { etcdLocking, kvLocking, locking } from "./locking.js";
import { answering, decisions, records, requests, snapshots } from "./logging.js";
import type { Setting } from "./setting.js";
import { meeting, storing } from "./telling.js";

const ROLES = {
  bareHost,
  bareClients,
  answering,
  requests,
  records,
  decisions,
  snapshots,
  locking,
  etcdLocking,
  kvLocking,
  meeting,
  storing,
  candidate,
  killing,
  takeovers,
};

export type Role = keyof typeof ROLES;

const { role, setting } = programInput() as { readonly role: Role; readonly setting: Setting };
answerParent(await ROLES[role](setting));
reportToParent({ ready: true });
