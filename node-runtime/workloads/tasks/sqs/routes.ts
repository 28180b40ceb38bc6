/**
 * The SQS API (JSON protocol) as an adapter: a queue is a task type, and a message is a task. SQS names the action in a
 * header. Each action is rewritten to a route of its own, so that it has its own permission, limits and metrics.
 */
import type { IncomingMessage } from "node:http";
import { sqsUrlPattern } from "@quorumkit/schema/internal/workloads/tasks/routes.ts";
import type { FastifyInstance } from "fastify";
import { anyPermission } from "../../../http/access/permissions.ts";
import { checkShape, decodeJsonText } from "../../../http/json-body.ts";
import type { TaskComponents } from "../index.ts";
import { type Action, defineAction } from "./action.ts";
import { contentType, sendError, sendResult, sqsError } from "./errors.ts";
import { messageActions } from "./message-actions.ts";
import { moveActions } from "./move-actions.ts";
import { isPollInOutage, recordSuppressedErrors, sendEmptyPoll } from "./outage.ts";
import { queueActions } from "./queue-actions.ts";

const targetPrefix = "AmazonSQS.";

const actions: Readonly<Record<string, Action>> = {
  ...queueActions,
  ...messageActions,
  ...moveActions,
  Unsupported: defineAction({ permission: anyPermission }, {}, ({ request }) => {
    const target = String(request.headers["x-amz-target"]).slice(0, 100);
    throw sqsError("UnsupportedOperation", `${target} is not supported; see docs/sqs.md for the supported actions`);
  }),
};

const sqsPath = new RegExp(`^${sqsUrlPattern}$`);

export function rewriteSqsUrl(url: string, { method, headers }: Pick<IncomingMessage, "method" | "headers">): string {
  if (method !== "POST" || !sqsPath.test(url)) return url;
  const target = headers["x-amz-target"];
  if (typeof target === "string" && target.startsWith(targetPrefix)) {
    const name = target.slice(targetPrefix.length);
    return `/sqs/${Object.hasOwn(actions, name) ? name : "Unsupported"}`;
  }
  // The older query protocol.
  return headers.authorization?.includes("/sqs/aws4_request") === true ? "/sqs/Unsupported" : url;
}

export function sqsRoutes(parent: FastifyInstance, deps: TaskComponents): void {
  void parent.register((app, _options, done) => {
    app.setErrorHandler((error, request, reply) =>
      isPollInOutage(error, request) ? sendEmptyPoll(error, request, reply) : sendError(error, request, reply),
    );
    recordSuppressedErrors(app);
    app.removeAllContentTypeParsers();
    app.addContentTypeParser(contentType, { parseAs: "buffer" }, (_request, body, parsed) => {
      parsed(null, body);
    });
    for (const [name, { config, run }] of Object.entries(actions)) {
      const options = { config: { ...config, sigV4: true, bare: true }, schema: { hide: true } };
      app.post<{ Body: Buffer | undefined }>(`/sqs/${name}`, options, async (request, reply) =>
        sendResult(reply, await run({ deps, request, reply }, parseBody(request.body))),
      );
    }
    done();
  });
}

function parseBody(body: Buffer | undefined): unknown {
  if (body === undefined || body.length === 0) return {};
  checkShape(body, { depth: 16, values: 5_000 });
  return JSON.parse(decodeJsonText(body));
}
