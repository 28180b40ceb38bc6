/** The error codes of the `tasks` workload. They are stable, and clients may switch on them. */
import { ApiProblem, createProblemFactory } from "../../http/problem.ts";

export const problemCodes = {
  "fencing-token-stale": { status: 409, title: "The claim is no longer held" },
  "queue-full": { status: 429, title: "The queue is full" },
  declared: { status: 409, title: "The stack file declares it" },
  maintenance: { status: 503, title: "The node is in maintenance mode" },
  "upgrade-in-progress": { status: 503, title: "Not all nodes support this yet" },
};

export const taskProblem = createProblemFactory(problemCodes);

/** @param option the list that has it */
export function declaredProblem(subject: string, option: "types" | "schedules"): ApiProblem {
  return taskProblem("declared", `${subject} is declared in tasks.${option}; change it in the stack file`);
}

export function taskNotFound(id: string): ApiProblem {
  return new ApiProblem("not-found", `there is no task ${id}; it may have been removed after its retention period`);
}

export function hasCode(error: unknown, ...codes: readonly string[]): error is ApiProblem {
  return error instanceof ApiProblem && codes.includes(error.code);
}
