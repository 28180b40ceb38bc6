/** Test helpers: the workload's routes on a real embedded store, with a manual clock. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import fastify, { type FastifyInstance } from "fastify";
import { serializerCompiler, validatorCompiler } from "fastify-type-provider-zod";
import * as z from "zod";
import { openTestStore } from "../../../store/testing/test-store.ts";
import { registerErrorHandlers } from "../../../http/error-handlers.ts";
import { acceptJson } from "../../../http/json-body.ts";
import { taskResponse } from "../route-common.ts";
import { createNode } from "./nodes.ts";

export const start = Date.parse("2026-01-01T00:00:00Z");

/** @param options the `tasks` section of the config */
export async function openApp(
  test: TestContext,
  options: Record<string, unknown> = {},
  limits: { maximumBytes?: number } = {},
) {
  const clock = { time: start };
  const store = await openTestStore(test, limits);
  const { tasks, metrics, reconfigure } = createNode(store, { tasks: options, now: () => clock.time });
  const app: FastifyInstance = fastify();
  app.setValidatorCompiler(validatorCompiler);
  app.setSerializerCompiler(serializerCompiler);
  acceptJson(app);
  registerErrorHandlers(app);
  // Stands in for a credential that is limited to types.
  app.addHook("onRequest", (request, _reply, done) => {
    const { "x-task-type": type } = request.headers;
    if (type !== undefined) Object.assign(request, { holderLimits: { taskTypes: String(type).split(",") } });
    done();
  });
  const admin: string[] = [];
  app.addHook("onRoute", ({ url, method, config }) => {
    if (config?.access === "admin") admin.push(`${String(method)} ${url}`);
  });
  tasks.routes(app);
  await app.ready();
  test.after(() => app.close());
  return { app, clock, store, tasks, metrics, admin, reconfigure };
}

export interface TestResponse {
  status: number;
  body: Record<string, unknown>;
  headers: Record<string, unknown>;
}

/** @param type limits the credential to these task types, separated by commas */
export async function call(
  app: FastifyInstance,
  method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE",
  url: string,
  body?: object,
  type?: string,
): Promise<TestResponse> {
  const headers = type === undefined ? {} : { "x-task-type": type };
  const response = await app.inject({ method, url, headers, ...(body === undefined ? {} : { payload: body }) });
  return { status: response.statusCode, body: response.json(), headers: response.headers };
}

export async function claimOne(app: FastifyInstance, base = "/api/v1/tasks", more: object = {}) {
  const { body } = await call(app, "POST", `${base}/claim`, { worker_id: "worker-1", ...more });
  const { tasks } = z.object({ tasks: z.array(taskResponse).length(1) }).parse(body);
  const [task] = tasks;
  assert.ok(task?.claim);
  return { id: task.id, token: task.claim.fencing_token, task };
}

/** Submits tasks in one batch, and returns their IDs. */
export async function submitMany(app: FastifyInstance, count: number, task: object): Promise<string[]> {
  const { status, body } = await call(app, "POST", "/api/tasks/batch", { tasks: Array<object>(count).fill(task) });
  assert.equal(status, 200, JSON.stringify(body));
  return (body["tasks"] as { id: string }[]).map(({ id }) => id);
}

/** Claims up to 100 tasks of a type, and completes them or fails them permanently. Returns their IDs. */
export async function finishAll(
  app: FastifyInstance,
  type: string,
  outcome: "complete" | "fail" = "complete",
): Promise<string[]> {
  const { body } = await call(app, "POST", "/api/tasks/claim", { worker_id: "worker-1", types: [type], limit: 100 });
  const report = outcome === "fail" ? { error: "declined", retryable: false } : {};
  return Promise.all(
    z
      .array(taskResponse)
      .parse(body["tasks"])
      .map(async ({ id, claim }) => {
        const response = await call(app, "POST", `/api/tasks/${id}/${outcome}`, {
          fencing_token: claim?.fencing_token,
          ...report,
        });
        assert.equal(response.status, 200);
        return id;
      }),
  );
}

export async function readCounts(app: FastifyInstance, type: string): Promise<Record<string, number>> {
  return (await call(app, "GET", `/api/task-types/${type}`)).body["counts"] as Record<string, number>;
}

/** Calls an SQS action. The response has the error's name as `error`. */
export async function callSqs(app: FastifyInstance, action: string, input: object) {
  const headers = { "content-type": "application/x-amz-json-1.0" };
  const response = await app.inject({ method: "POST", url: `/sqs/${action}`, headers, payload: JSON.stringify(input) });
  const { __type, ...body } = response.json<
    { __type?: string; Messages?: Record<string, string>[] } & Record<string, unknown>
  >();
  return { ...body, error: __type?.split("#")[1] } as typeof body & { error: string | undefined };
}

export function queueArn(name: string): string {
  return `arn:aws:sqs:us-east-1:000000000000:${name}`;
}

export function assertRejected(response: TestResponse, status: number, code: string): void {
  assert.deepEqual([response.status, response.body["code"]], [status, code], JSON.stringify(response.body));
  assert.match(String(response.headers["content-type"]), /^application\/problem\+json/);
}
