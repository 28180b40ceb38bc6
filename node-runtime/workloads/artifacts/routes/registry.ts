/** The OCI distribution API: its error format, and the routes that belong to no repository. */
import type { FastifyInstance, FastifyReply } from "fastify";
import { anyPermission } from "../../../http/access/permissions.ts";
import { reportError } from "../../../http/error-handlers.ts";
import { ApiProblem, type ProblemCode } from "../../../http/problem.ts";
import { keys } from "../layout.ts";
import type { problemCodes } from "../problems.ts";
import { acceptStreams } from "../../../http/streamed-body.ts";
import { listRepositories, readConfig, type RouteDeps } from "./common.ts";
import { acceptTokens, createChallenge, tokenRoutes } from "./registry-auth.ts";
import { blobRoutes } from "./registry-blobs.ts";
import { listRoutes, manifestRoutes } from "./registry-manifests.ts";
import { hidden, readPage, sendJson } from "./registry-support.ts";

/** The registry's code, and its status if that differs. */
const registryCodes: Partial<Record<ProblemCode | keyof typeof problemCodes, readonly [string, number?]>> = {
  "invalid-name": ["NAME_INVALID"],
  "invalid-digest": ["DIGEST_INVALID"],
  "invalid-manifest": ["MANIFEST_INVALID"],
  "invalid-size": ["SIZE_INVALID"],
  "body-too-large": ["SIZE_INVALID"],
  "upload-interrupted": ["BLOB_UPLOAD_INVALID"],
  "upload-conflict": ["BLOB_UPLOAD_INVALID", 416],
  "range-not-satisfiable": ["RANGE_INVALID"],
  "manifest-blob-not-found": ["MANIFEST_BLOB_UNKNOWN"],
  "repository-not-found": ["NAME_UNKNOWN"],
  "manifest-not-found": ["MANIFEST_UNKNOWN"],
  "blob-not-found": ["BLOB_UNKNOWN"],
  "upload-not-found": ["BLOB_UPLOAD_UNKNOWN"],
  "still-referenced": ["DENIED"],
  "immutable-tag": ["DENIED"],
  "precondition-failed": ["DENIED"],
  "not-primary": ["DENIED"],
  "upstream-unavailable": ["UNAVAILABLE"],
  // Docker would retry a 507 five times, each time with the whole layer.
  "insufficient-storage": ["DENIED", 403],
};

const codesByStatus: Readonly<Record<number, string>> = {
  401: "UNAUTHORIZED",
  403: "DENIED",
  429: "TOOMANYREQUESTS",
  500: "UNKNOWN",
};

function sendRegistryError(deps: RouteDeps, problem: ApiProblem, reply: FastifyReply): FastifyReply {
  const fallback = codesByStatus[problem.statusCode] ?? (problem.statusCode > 500 ? "UNAVAILABLE" : "UNSUPPORTED");
  const [code, status = problem.statusCode] = registryCodes[problem.code as ProblemCode] ?? [fallback];
  const isChallenge = status === 401;
  const advice = "log in with an API key as the password, or get a token for the scope in WWW-Authenticate";
  const message = isChallenge && !/known|expired/.test(problem.message) ? advice : problem.message;
  void reply
    .code(status)
    .headers({ ...problem.headers, ...(isChallenge && { "www-authenticate": createChallenge(deps, reply.request) }) });
  return sendJson(reply, { errors: [{ code, message, detail: { code: problem.code, ...problem.members } }] });
}

export function registryRoutes(app: FastifyInstance, deps: RouteDeps): void {
  acceptStreams(app);
  acceptTokens(app, deps);
  const withVersion = (reply: FastifyReply): FastifyReply =>
    reply.header("docker-distribution-api-version", "registry/2.0");
  app.setErrorHandler((error, request, reply) =>
    sendRegistryError(deps, reportError(error, request), withVersion(reply)),
  );
  const config = readConfig(deps);
  for (const url of ["/v2", "/v2/"])
    app.get(url, hidden({ ...config, permission: anyPermission }), (_request, reply) =>
      sendJson(withVersion(reply), {}),
    );
  app.get("/v2/_catalog", hidden(config), async (request, reply) => {
    const page = readPage(request);
    const { items, next } = await listRepositories(deps, request, deps.views.open(reply), page, keys.repository());
    return sendJson(page.link(reply, "/v2/_catalog", next), { repositories: [...items.keys()] });
  });
  tokenRoutes(app, deps);
  blobRoutes(app, deps);
  manifestRoutes(app, deps);
  listRoutes(app, deps);
  app.all("/v2/*", hidden({ basicAuth: true, readsReplica: true }), ({ method }) => {
    throw new ApiProblem("not-found", `the registry API has no such route for ${method}`);
  });
}
