/**
 * A Celery worker exits if a poll fails. A receive therefore waits through an election, and returns no messages if the node is
 * still unavailable or throttles it. SQS allows an empty response even if the queue has messages.
 */
import { setTimeout as delay } from "node:timers/promises";
import { suppressedErrorHeader } from "@quorumkit/schema/internal/workloads/routes.ts";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { reportError, toProblem } from "../../../http/error-handlers.ts";
import { NoQuorumError, StoreUnavailableError } from "../../../store/errors.ts";
import { hasCode } from "../problems.ts";
import type { Call } from "./action.ts";
import { describeError, sendResult } from "./errors.ts";

const maxElectionMilliseconds = 8_000;

/** Clients poll again as soon as they get an empty response. */
const minFailedPollMilliseconds = 1_000;

/** Repeats a receive until the poll's wait is over, but at least for as long as an election may take. */
export async function waitOutElection(
  { deps, request, reply }: Call,
  waitSeconds: number | undefined,
  receive: () => Promise<object>,
): Promise<object> {
  for (;;) {
    try {
      return await receive();
    } catch (error) {
      const isTransient =
        error instanceof StoreUnavailableError ||
        error instanceof NoQuorumError ||
        hasCode(error, "upgrade-in-progress");
      const limit = Math.min(Math.max(maxElectionMilliseconds, (waitSeconds ?? 0) * 1_000), deps.settings().maxWait);
      if (!isTransient || reply.elapsedTime > limit || request.signal.aborted) throw error;
      await delay(100);
    }
  }
}

/** Whether the request is a receive, and the error is neither the client's fault nor a bug. */
export function isPollInOutage(error: unknown, request: FastifyRequest): boolean {
  if (request.routeOptions.url !== "/sqs/ReceiveMessage") return false;
  const { name } = describeError(toProblem(error));
  return name === "ServiceUnavailable" || name === "RequestThrottled";
}

export function sendEmptyPoll(error: unknown, request: FastifyRequest, reply: FastifyReply): FastifyReply {
  const problem = reportError(error, request);
  const { status } = describeError(problem);
  // The status is recorded if the client disconnects during the pause.
  void reply.code(status).headers(problem.headers).header(suppressedErrorHeader, `${status} ${problem.code}`);
  const send = (): void => {
    if (!reply.sent) void sendResult(reply.code(200), {});
  };
  const pause = minFailedPollMilliseconds - reply.elapsedTime;
  if (pause > 0) setTimeout(send, pause);
  else send();
  return reply;
}

/**
 * Metrics, traces and the audit log read the status when the response closes, so it is set to that of the suppressed error once
 * it has been sent. The header may also come from the node to which the request was forwarded.
 */
export function recordSuppressedErrors(app: FastifyInstance): void {
  app.addHook("onResponse", (_request, reply, done) => {
    const suppressed = reply.getHeader(suppressedErrorHeader);
    if (typeof suppressed === "string") reply.raw.statusCode = Number.parseInt(suppressed, 10);
    done();
  });
}
