/** Each minor version of nats.js whose connections the manual allows in `natsTransport`. */
import { connect as connect33 } from "@nats-io/transport-node";
import { connect as connect229 } from "nats";
import { connect as connect30 } from "nats-3.0";
import { connect as connect31 } from "nats-3.1";
import { connect as connect32 } from "nats-3.2";
import { connect as connect34 } from "nats-3.4";
import { connect as connect35 } from "nats-3.5";

export const CLIENT_VERSIONS = [
  ["2.29", connect229],
  ["3.0", connect30],
  ["3.1", connect31],
  ["3.2", connect32],
  ["3.3", connect33],
  ["3.4", connect34],
  ["3.5", connect35],
] as const;
