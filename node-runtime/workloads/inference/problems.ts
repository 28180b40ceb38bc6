/** The error codes of the `inference` workload. They are stable, and clients may switch on them. */
import { createProblemFactory } from "../../http/problem.ts";

export const problemCodes = {
  "model-not-allowed": { status: 403, title: "The key may not use this model" },
  "registry-not-allowed": { status: 403, title: "Models may not come from or go to that registry" },
  "unknown-model": { status: 404, title: "No model server has that model" },
  "backend-unreachable": { status: 502, title: "The model server can't be reached" },
  "backend-failed": { status: 502, title: "The model server failed" },
  "no-backend": { status: 503, title: "No model server can take the request" },
  "backend-busy": { status: 503, title: "The model server has as much as it can do" },
  "model-queue-full": { status: 503, title: "Too many requests wait for a model server" },
  "queue-timeout": { status: 503, title: "The request waited too long for a model server" },
};

export const inferenceProblem = createProblemFactory(problemCodes);
