/** The route that completes several tasks and claims the next ones. */
import type { FastifyInstance, FastifyRequest } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { buildJsonObject, jsonNull, type JsonText } from "../../common/json-text.ts";
import { toProblem } from "../../http/error-handlers.ts";
import { type ApiProblem, problemResponses } from "../../http/problem.ts";
import { sendJson } from "../../http/send-json.ts";
import { getAllowedTypes } from "./allowed-types.ts";
import { claimRequest, completeBody, formatClaimed, parseClaim } from "./claim-request.ts";
import type { TaskComponents } from "./index.ts";
import { maxBatch, parseList } from "./json-list.ts";
import { json, taskParams, taskResponse } from "./route-common.ts";

const completion = completeBody.extend(taskParams.shape);

const nextClaim = claimRequest
  .omit({ wait_seconds: true })
  .optional()
  .describe("Claims the next tasks, without waiting. It applies only if at least one result is accepted");

const failure = z.object({ status: z.int(), code: z.string(), detail: z.string() });

const response = z.object({
  results: z
    .array(z.object({ id: z.string(), error: failure.nullable().describe("Null if the task is completed") }))
    .describe("In the order of the request"),
  tasks: z.array(taskResponse).describe("The claimed tasks"),
  claim_error: failure.nullable().describe("Why the claim was rejected, for example in maintenance mode"),
});

/** @param base path of the tasks: `/api/v1/tasks` or `/api/tasks` */
export function batchCompletionRoute(parent: FastifyInstance, base: string, deps: TaskComponents): void {
  parent.withTypeProvider<ZodTypeProvider>().post(
    `${base}/complete`,
    {
      config: {
        permission: "tasks:work",
        // A rejected result would make the task run again.
        rateLimit: "exempt",
        bare: true,
        keepsText: ["results"],
        documented: { body: z.strictObject({ results: z.array(completion).min(1).max(maxBatch), claim: nextClaim }) },
      },
      schema: {
        tags: ["tasks: workers"],
        summary: "Complete several tasks, and claim the next ones",
        description:
          "Each result has the outcome that it would have in a request of its own, so check `error` in each. If an outage interrupts the request, repeat it.",
        body: z.strictObject({ results: json, claim: nextClaim }),
        response: { 200: response, ...problemResponses(400, 413, 503) },
      },
    },
    async (request, reply) => {
      const { body } = request;
      const claim = body.claim && (await parseClaim(request, body.claim, deps));
      const results = await completeAll(request, body.results, deps);
      let claimError = null;
      let tasks = formatClaimed([]);
      try {
        if (claim !== undefined && results.some(({ error }) => error === null))
          tasks = formatClaimed(await deps.dispatcher.claim(claim));
      } catch (error) {
        claimError = describeFailure(toProblem(error));
      }
      return sendJson(reply, buildJsonObject({ results, claim_error: claimError }, { tasks }));
    },
  );
}

/** Only the worker's faults are reported for each task. Any other fails the request. */
async function completeAll(
  request: FastifyRequest,
  text: JsonText | undefined,
  { service }: TaskComponents,
): Promise<z.output<typeof response>["results"]> {
  const types = getAllowedTypes(request);
  const results = await Promise.all(
    parseList("results", text, completion, "result").map(({ id, fencing_token: token, result = jsonNull }) =>
      service.complete(id, token, result, types).then(
        () => ({ id, problem: null }),
        (error: unknown) => ({ id, problem: toProblem(error) }),
      ),
    ),
  );
  const outage = results.find(({ problem }) => problem !== null && problem.statusCode >= 500)?.problem;
  if (!outage) return results.map(({ id, problem }) => ({ id, error: problem && describeFailure(problem) }));
  const mayBeApplied = results.some(({ problem }) => problem === null || problem.members["outcome"] === "unknown");
  throw mayBeApplied ? outage.withDetail(outage.message, { members: { outcome: "unknown" } }) : outage;
}

function describeFailure({ statusCode, code, message }: ApiProblem): z.output<typeof failure> {
  return { status: statusCode, code, detail: message };
}
