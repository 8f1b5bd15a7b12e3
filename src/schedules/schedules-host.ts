/** Sends requests to the schedules machine at the root. */
import { type ScheduleAnswer, type ScheduleRequest, SCHEDULES } from "../../machines/schedules/requests.js";
import { codeOf } from "../base/mishaps.js";
import { answerOf } from "../coordination/client/answers.js";
import type { ServiceClient } from "../coordination/client/client.js";
import type { UsedLease } from "../coordination/client/used-lease.js";
import type { Outcome } from "../coordination/host/host-contract.js";

export type AnswerTo<Type extends ScheduleAnswer["type"]> = Extract<ScheduleAnswer, { readonly type: Type }>;

/** For requests that change nothing. */
export function ask<Type extends ScheduleAnswer["type"]>(
  client: ServiceClient,
  request: ScheduleRequest,
  until?: AbortSignal,
): Promise<AnswerTo<Type>> {
  return answered(client.ask({ service: SCHEDULES, request }, until));
}

export function proposeUnder<Type extends ScheduleAnswer["type"]>(
  lease: UsedLease,
  request: ScheduleRequest,
  until?: AbortSignal,
): Promise<AnswerTo<Type>> {
  return answered(lease.propose({ service: SCHEDULES, request }, { until }));
}

/** Repeats the request if the lease is lost meanwhile; every request of this machine may be decided twice. */
export async function propose<Type extends ScheduleAnswer["type"]>(
  client: ServiceClient,
  request: ScheduleRequest,
  until?: AbortSignal,
): Promise<AnswerTo<Type>> {
  for (;;) {
    const lease = await client.leaseToWrite();
    until?.throwIfAborted();
    try {
      return await proposeUnder<Type>(lease, request, until);
    } catch (error) {
      if (codeOf(error) !== "LEASE_LOST") throw error;
    }
  }
}

async function answered<Answer>(outcome: Promise<Outcome>): Promise<Answer> {
  return answerOf(await outcome) as Answer;
}
