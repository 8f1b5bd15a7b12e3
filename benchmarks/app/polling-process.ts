/** The least that polling can cost: a process that only sends an empty statement through `pg` at intervals. */
import { Pool } from "pg";
import { cpuMicros } from "../actors/load.js";
import { programInput } from "../child-process.js";
import { serveParent } from "./remote.js";

const { connectionString, perSecond } = programInput() as { connectionString: string; perSecond: number };
const pool = new Pool({ connectionString });
setInterval(() => void pool.query("select $1::text", [""]), 1_000 / perSecond);
serveParent({ status: () => ({ cpuMicros: cpuMicros() }) });
