/** The error codes of the `tasks` workload. They are stable, and clients may switch on them. */
import { ApiProblem, createProblemFactory } from "../../http/problem.ts";

export const problemCodes = {
  "fencing-token-stale": { status: 409, title: "The claim is no longer held" },
  "queue-full": { status: 429, title: "The queue is full" },
  maintenance: { status: 503, title: "The node is in maintenance mode" },
  "upgrade-in-progress": { status: 503, title: "Not all nodes support this yet" },
};

export const taskProblem = createProblemFactory(problemCodes);

/**
 * Repeats a fenced change while it loses against other writers.
 * @param attempt returns undefined if a guard failed
 * @throws ApiProblem `conflict`
 */
export async function retryOnConflict<Result>(
  subject: string,
  attempt: () => Promise<Result | undefined>,
): Promise<Result> {
  for (let attempts = 0; attempts < 4; attempts += 1) {
    const result = await attempt();
    if (result !== undefined) return result;
  }
  throw new ApiProblem("conflict", `${subject} was changed concurrently; read its current state and try again`);
}
