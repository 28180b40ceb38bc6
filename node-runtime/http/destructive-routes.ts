/** Routes that delete data reject unknown parameters, because ignoring one such as `dry_run` can delete too much. */
import type { FastifyInstance, FastifyRequest, RouteOptions } from "fastify";
import * as z from "zod";
import { isMap } from "@quorumkit/schema";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { invalidFields, maxErrors } from "./error-handlers.ts";
import type { ApiProblem } from "./problem.ts";
import { readStreamedBody } from "./streamed-body.ts";

/** An unexpected body is only read to name its fields. */
const maxBodyBytes = 16 * 1024;
const idleMilliseconds = 10_000;

/** Must run after the request hooks, which set a route's `preValidation` to verify signatures. */
export function registerDestructiveRouteChecks(app: FastifyInstance): void {
  app.addHook("onRoute", (route) => {
    if (!isDestructive(route)) return;
    const { querystring, body } = route.schema ?? {};
    const known = querystring instanceof z.ZodObject ? Object.keys(querystring.shape) : [];
    // A route that takes a body checks its fields with a strict schema.
    const takesBody = (body ?? route.config?.documented?.body) !== undefined;
    const check = async (request: FastifyRequest): Promise<void> => {
      const unknown = Object.keys(request.query as object).filter((name) => !known.includes(name));
      if (unknown.length > 0) throw unknownParameters("query", unknown);
      if (!takesBody) requireEmpty(await readBody(request));
    };
    route.preValidation = [...[route.preValidation ?? []].flat(), check];
  });
}

/** Hidden routes emulate other APIs, whose clients send parameters that we do not know. */
function isDestructive({ method, schema, config }: RouteOptions): boolean {
  return config?.destructive ?? ([method].flat().includes("DELETE") && schema?.hide !== true);
}

/** Depending on its scope, a body arrives parsed, as text, as a buffer or unread. */
async function readBody({ body, raw }: FastifyRequest): Promise<unknown> {
  if (body !== undefined && typeof body !== "string" && !Buffer.isBuffer(body)) return body;
  let text = body?.toString() ?? "";
  if (body === undefined) {
    for await (const chunk of readStreamedBody(raw, idleMilliseconds, unexpectedBody)) {
      text += chunk.toString();
      if (text.length > maxBodyBytes) break;
    }
  }
  if (text.length > maxBodyBytes) throw unexpectedBody();
  if (text.trim() === "") return null;
  const value = parseJson(text);
  if (value === undefined) throw unexpectedBody();
  return value;
}

/** Some clients send `{}` or `null` with every request. */
function requireEmpty(body: unknown): void {
  if (body === null) return;
  if (!isMap(body)) throw unexpectedBody();
  const names = Object.keys(body);
  if (names.length > 0) throw unknownParameters("body", names);
}

function unknownParameters(part: "query" | "body", names: readonly string[]): ApiProblem {
  const message = "is not a parameter of this route; nothing was changed";
  return invalidFields(names.slice(0, maxErrors).map((name) => ({ in: part, field: name.slice(0, 200), message })));
}

function unexpectedBody(): ApiProblem {
  return invalidFields([{ in: "body", field: "", message: "this route takes no body; nothing was changed" }]);
}
