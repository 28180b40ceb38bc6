/** Tracks in-flight requests, so that shutdown can end each one with an error that its client understands. */
import { setImmediate as nextTurn } from "node:timers/promises";
import type { FastifyReply } from "fastify";
import { InFlightList } from "../common/in-flight.ts";
import { terminateRequest } from "./access/open-requests.ts";
import { ApiProblem } from "./problem.ts";

declare module "fastify" {
  interface FastifyInstance {
    activeRequests: ActiveRequests;
  }
}

export class ActiveRequests extends InFlightList<FastifyReply> {
  /** Streaming routes write their protocol's error record (see `onTerminate`). Every other request gets a 503. */
  async abort(): Promise<void> {
    const problem = new ApiProblem(
      "shutting-down",
      "the node is shutting down, and the request did not finish in time",
      {
        headers: { "retry-after": "1" },
        members: { outcome: "unknown" },
      },
    );
    const replies = this.items;
    for (const reply of replies) terminateRequest(reply, problem);
    await nextTurn();
    for (const reply of replies) {
      if (!reply.sent && !reply.raw.headersSent) void reply.send(problem);
    }
  }
}
