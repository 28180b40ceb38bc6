/** The error codes of the `inference` workload. They are stable, and clients may switch on them. */
import { createProblemFactory } from "../../http/problem.ts";

export const problemCodes = {
  "route-not-supported": { status: 400, title: "No model server supports this route for the model" },
  "model-not-allowed": { status: 403, title: "The API key is not allowed to use this model" },
  "registry-not-allowed": { status: 403, title: "The registry is not allowed" },
  "unknown-model": { status: 404, title: "No model server has that model" },
  "backend-unreachable": { status: 502, title: "The model server is unreachable" },
  "backend-failed": { status: 502, title: "The model server failed" },
  "no-backend": { status: 503, title: "No model server is available for the request" },
  "backend-busy": { status: 503, title: "The model server is at capacity" },
  "model-queue-full": { status: 503, title: "Too many requests are waiting for a model server" },
  "queue-timeout": { status: 503, title: "The request waited too long for a model server" },
};

export const inferenceProblem = createProblemFactory(problemCodes);
