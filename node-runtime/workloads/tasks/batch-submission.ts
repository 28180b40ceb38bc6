/** The route that submits several tasks. */
import type { FastifyInstance, FastifyRequest } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { buildJsonArray, buildJsonObject, type JsonText } from "../../common/json-text.ts";
import { ApiProblem, problemResponses } from "../../http/problem.ts";
import { sendJson } from "../../http/send-json.ts";
import { resolveRequestedTypes } from "./allowed-types.ts";
import type { TaskComponents } from "./index.ts";
import { maxBatch, parseList } from "./json-list.ts";
import { getActor, json, listedTask } from "./route-common.ts";
import { type Draft, parseSubmission, submissionBody } from "./submission.ts";
import { taskBody } from "./task.ts";

/** @param base path of the tasks: `/api/v1/tasks` or `/api/tasks` */
export function batchSubmissionRoute(parent: FastifyInstance, base: string, deps: TaskComponents): void {
  parent.withTypeProvider<ZodTypeProvider>().post(
    `${base}/batch`,
    {
      config: {
        permission: "tasks:submit",
        keepsText: ["tasks"],
        documented: { body: z.strictObject({ tasks: z.array(submissionBody).min(1).max(maxBatch) }) },
      },
      schema: {
        tags: ["tasks"],
        summary: "Submit several tasks",
        description:
          "If a task is not valid or the queue cannot take all of them, none is queued. If an outage interrupts the batch, the error's `task_ids` lists the queued tasks. Give each task an `idempotency_key`, so that the request can be repeated.",
        body: z.strictObject({ tasks: json }),
        response: {
          200: z.object({ tasks: z.array(listedTask).describe("In the order of the request"), created: z.int() }),
          ...problemResponses(400, 409, 413, 429, 503),
        },
      },
    },
    async (request, reply) => {
      const submitted = await deps.submitter.submitAll(
        parseBatch(request, request.body.tasks, deps),
        getActor(request),
      );
      const created = submitted.filter((each) => each.created).length;
      const tasks = buildJsonArray(submitted.map(({ state }) => taskBody(state, false)));
      return sendJson(reply, buildJsonObject({ created }, { tasks }));
    },
  );
}

function parseBatch(request: FastifyRequest, text: JsonText | undefined, { settings, now }: TaskComponents): Draft[] {
  if (request.headers["idempotency-key"] !== undefined)
    throw new ApiProblem(
      "invalid-request",
      "a batch cannot use the Idempotency-Key header; set idempotency_key in each task",
    );
  const keys = new Set<string>();
  const at = now();
  return parseList("tasks", text, submissionBody, "payload").map((body, index) => {
    resolveRequestedTypes(request, [body.type]);
    try {
      const key = `${body.type} ${body.idempotency_key ?? ""}`;
      if (body.idempotency_key !== undefined && keys.has(key))
        throw new ApiProblem("invalid-request", "an earlier task of the batch has the same type and idempotency_key");
      keys.add(key);
      return parseSubmission(body, settings(), at);
    } catch (error) {
      if (!(error instanceof ApiProblem)) throw error;
      throw error.withDetail(`tasks[${index}]: ${error.message}`);
    }
  });
}
