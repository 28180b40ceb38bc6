/** Receives the requests that other nodes forward to this node's model servers. */
import { Readable } from "node:stream";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { allowSlowBody } from "../../../http/error-handlers.ts";
import { requestIdHeader } from "../../../http/request.ts";
import { ApiProblem } from "../../../http/problem.ts";
import { modelKey } from "../model-name.ts";
import {
  forwardBase,
  forwardedModelHeader,
  forwardedOptionsHeader,
  forwardedRequestIdHeader,
  type BackendRequest,
} from "../proxy/backend-client.ts";
import { loadHeader } from "../proxy/failure.ts";
import { Passthrough } from "../proxy/passthrough.ts";
import { inferenceProblem } from "../problems.ts";
import { ReceivedBody, acceptRawBodies, acceptStreamBodies } from "./body.ts";
import type { InferenceApiDeps } from "./index.ts";
import { modelRoutes } from "./model-routes.ts";

/** The paths that other nodes may call. `runsModel`: the request runs a model. `changes`: it modifies models. */
const forwardablePaths: Readonly<
  Record<string, { method: BackendRequest["method"]; runsModel?: true; changes?: true }>
> = {
  ...Object.fromEntries(modelRoutes.map(({ path }) => [path, { method: "POST", runsModel: true } as const])),
  "/api/version": { method: "GET" },
  "/v1/models": { method: "GET" },
  "/api/tags": { method: "GET" },
  "/api/show": { method: "POST" },
  "/api/push": { method: "POST" },
  "/api/pull": { method: "POST", changes: true },
  "/api/create": { method: "POST", changes: true },
  "/api/copy": { method: "POST", changes: true },
  "/api/delete": { method: "DELETE", changes: true },
};
const blobPath = /^\/api\/blobs\/sha256[:-][0-9a-f]{64}$/;

const config = { bare: true, access: "admin", peers: true, untimed: true, waits: true, audited: false } as const;

/** Adds the route. It needs its own scope, because its errors are problem documents and its bodies are bytes. */
export function forwardRoute(app: FastifyInstance, deps: InferenceApiDeps): void {
  acceptRawBodies(app, () => deps.settings().limits.maxBodyBytes, deps.sweeper);
  app.route({
    method: ["GET", "HEAD", "POST", "DELETE"],
    url: `${forwardBase}/:name/forward/*`,
    schema: { hide: true },
    config,
    exposeHeadRoute: false,
    handler: (request, reply) => {
      forward(deps, request, reply);
    },
  });
}

/** Adds the blob route. It needs its own scope, because blobs are streamed through. */
export function uploadRoute(app: FastifyInstance, deps: InferenceApiDeps): void {
  acceptStreamBodies(app);
  const options = { schema: { hide: true }, config: { ...config, unsignedBody: true } };
  app.post<{ Params: { "*": string } }>(`${forwardBase}/:name/upload/*`, options, (request, reply) => {
    if (!blobPath.test(`/${request.params["*"]}`)) throw new ApiProblem("not-found", "only blobs can be uploaded");
    allowSlowBody(request.raw);
    forward(deps, request, reply);
  });
}

function forward(deps: InferenceApiDeps, request: FastifyRequest, reply: FastifyReply): void {
  const { name, "*": rest } = request.params as { name: string; "*": string };
  const path = `/${rest}`;
  const known = Object.hasOwn(forwardablePaths, path) ? forwardablePaths[path] : undefined;
  const method = request.method as BackendRequest["method"];
  const isBlob = blobPath.test(path) && (method === "HEAD" || method === "POST");
  if (known?.method !== method && !isBlob) {
    throw new ApiProblem("not-found", `${method} ${path.slice(0, 200)} cannot be forwarded to a model server`);
  }
  const backend = deps.fleet.find(`${deps.nodeId}/${name}`);
  if (backend?.local !== true) {
    throw new ApiProblem("not-found", `${deps.nodeId} has no model server ${name}`);
  }
  const { [forwardedModelHeader]: model, [forwardedOptionsHeader]: options = "" } = request.headers;
  // On inference paths, only an unload request has an empty model header.
  const unloads = known?.runsModel === true && model === "";
  const runsModel = known?.runsModel === true && !unloads;
  const runner = { model: modelKey(String(model ?? "")), loadOptions: String(options) };
  const slot = runsModel ? deps.acquireSlot(name, runner) : undefined;
  if (runsModel && slot === undefined) {
    throw inferenceProblem("backend-busy", `${backend.id} has reached its limit of concurrent requests`, {
      headers: { "retry-after": "1" },
    });
  }
  const requestId = request.headers[forwardedRequestIdHeader];
  const id = typeof requestId === "string" ? requestId : request.id;
  const { contentType, body } = getForwardedBody(request);
  const passthrough = new Passthrough({
    client: deps.client,
    backend,
    reply,
    headers: (type) => [
      "content-type",
      type,
      "x-content-type-options",
      "nosniff",
      requestIdHeader,
      request.id,
      loadHeader,
      String(slot?.load ?? backend.load),
    ],
    ...(unloads || known?.changes === true ? { beforeEnd: () => deps.fleet.refresh(name) } : {}),
    onChunk: slot?.recordChunk,
    onFailure: ({ cause, outcome }) => {
      deps.log.warn({ backend: backend.id, request: id, cause }, "a request to a model server failed");
      // A change waits until the backend is announced as down.
      if (path === "/api/tags") void deps.fleet.refresh(name);
      // The code indicates to the calling node whether a model may have run the request.
      const code = outcome.kind === "dropped" ? "backend-failed" : "backend-unreachable";
      reply.send(inferenceProblem(code, `the model server ${backend.id} did not respond`));
    },
    onFinished: (outcome) => {
      slot?.release(outcome);
      if (outcome.kind === "succeeded" && request.body instanceof ReceivedBody) request.body.recycle();
    },
  });
  passthrough.start({ method, path, contentType, accept: request.headers.accept, body, requestId: id, model: "" });
}

function getForwardedBody({ body, headers }: FastifyRequest): Pick<BackendRequest, "contentType" | "body"> {
  if (body instanceof Readable) return { contentType: "application/octet-stream", body };
  if (!(body instanceof ReceivedBody)) return { contentType: undefined, body: null };
  return { contentType: headers["content-type"] ?? "application/json", body: body.bytes };
}
