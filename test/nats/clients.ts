/** The three ways to a transport over NATS, for tests that import from `src`. */
import * as nats from "../../src/nats.js";
import { clientsOf } from "./clients-of.js";

export const { default: openDefault, nats2: openUser2, nats3: openUser3 } = clientsOf(nats);
