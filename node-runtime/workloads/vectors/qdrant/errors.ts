/** Errors in Qdrant's format and words, because its clients look for phrases such as "already exists". */
import { formatQdrantError } from "@quorumkit/schema/internal/workloads/vectors/routes.ts";
import type { FastifyReply, FastifyRequest } from "fastify";
import { reportError } from "../../../http/error-handlers.ts";
import { ApiProblem } from "../../../http/problem.ts";
import { sendJson } from "../../../http/send-json.ts";
import type { DescribeMismatch } from "../input/vector.ts";

const prefixes: Partial<Record<number, string>> = {
  400: "Wrong input: ",
  403: "Forbidden: ",
  404: "Not found: ",
  409: "Wrong input: ",
};

export function pointNotFound([id]: readonly string[]): ApiProblem {
  return new ApiProblem("not-found", `No point with id ${id} found`);
}

export const describeMismatch: DescribeMismatch = (actual, { dimension }) =>
  `Vector dimension error: expected dim: ${dimension}, got ${actual}`;

export function sendError(error: unknown, request: FastifyRequest, reply: FastifyReply): FastifyReply {
  const problem = reportError(error, request);
  const { statusCode, headers } = problem;
  const detail = describe(problem, (request.params as { name?: string } | undefined)?.name);
  void reply.code(statusCode).headers(headers);
  return sendJson(reply, formatQdrantError(statusCode, (prefixes[statusCode] ?? "") + detail));
}

function describe({ code, message }: ApiProblem, name: string | undefined): string {
  if (name !== undefined && code === "collection-not-found") return `Collection \`${name}\` doesn't exist!`;
  if (name !== undefined && code === "collection-exists") return `Collection \`${name}\` already exists!`;
  return message;
}
