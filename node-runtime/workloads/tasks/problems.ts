/** The error codes of the `tasks` workload. They are stable, and clients may switch on them. */
import { createProblemFactory } from "../../http/problem.ts";

export const problemCodes = {
  "fencing-token-stale": { status: 409, title: "The claim is no longer held" },
  "queue-full": { status: 429, title: "The queue is full" },
  maintenance: { status: 503, title: "The node is in maintenance mode" },
};

export const taskProblem = createProblemFactory(problemCodes);
