/** The OpenAPI document, generated from the schemas that validate requests. */
import swagger from "@fastify/swagger";
import type { FastifyInstance, FastifySchema, RouteOptions } from "fastify";
import { jsonSchemaTransform, jsonSchemaTransformObject } from "fastify-type-provider-zod";
import type { PeerAuthenticator } from "../cluster/peer-auth/peer-authenticator.ts";
import { getRouteAccess } from "../http/access/guard.ts";
import { getRequiredPermission } from "../http/access/permissions.ts";
import { ApiProblem, problemResponses } from "../http/problem.ts";
import type { AppDeps } from "./deps.ts";

const openApiPath = "/api/v1/openapi.json";

/** OpenAPI has no wildcard path segment, so the wildcard becomes the parameter `key`. */
function nameWildcard({ schema, url }: ReturnType<typeof jsonSchemaTransform>): ReturnType<typeof jsonSchemaTransform> {
  if (!url.endsWith("/*")) return { schema, url };
  const renamed = JSON.parse(JSON.stringify(schema).replaceAll('"*"', '"key"')) as typeof schema;
  return { schema: renamed, url: url.replace(/\*$/, ":key") };
}

/** The alternative security requirements of an operation. An empty entry allows unauthenticated calls. */
type Security = Record<string, string[]>[];

/**
 * Derives a route's security requirements from the rules of the guard and the peer authenticator. The document is the same
 * for every config, so routes that only `security.auth` protects also list anonymous access. The permission goes in the list
 * that OpenAPI 3.1 provides for role names.
 */
function getSecurity({ url, method, config, preValidation }: RouteOptions, authenticator: PeerAuthenticator): Security {
  if (preValidation === authenticator.hooks.preValidation) return [{ node: [] }];
  const needed = (auth: boolean): string | undefined =>
    getRequiredPermission(getRouteAccess(url, config?.access), [method].flat()[0] ?? "GET", auth);
  const permission = needed(true);
  if (permission === undefined) return [];
  const scopes = [config?.permission ?? permission];
  return [
    { bearer: scopes },
    { apiKey: scopes },
    ...(config?.peers === true ? [{ node: [] }] : []),
    ...(needed(false) === undefined ? [{}] : []),
  ];
}

/** Returns the error statuses that the request hooks, the body parsers and validation can cause on a route. */
function listSharedErrors({ method, schema, config }: RouteOptions, security: Security): number[] {
  const readsBody = ![method].flat().every((name) => name === "GET" || name === "HEAD");
  const hasInput = readsBody || (schema?.params ?? schema?.querystring ?? schema?.headers) !== undefined;
  return [
    ...(hasInput ? [400] : []),
    ...(security.length > 0 ? [401, 403] : []),
    ...(readsBody ? [413, 415] : []),
    ...(config?.always === true ? [] : [429, 503]),
    ...(config?.always === true || config?.stream === true || config?.untimed === true ? [] : [504]),
  ];
}

/** Adds to a route's schema what only the document needs. */
function completeSchema(route: RouteOptions, security: Security): FastifySchema {
  const schema = route.schema;
  const documented = route.config?.documented;
  const own = { ...(schema?.response as object), ...(documented?.response as object) };
  // A route with a range of statuses has its own error format.
  const shared = "4xx" in own ? {} : problemResponses(...listSharedErrors(route, security));
  return { ...schema, ...documented, security, response: { ...shared, ...own } };
}

interface RequestBody {
  required: boolean;
  content: Partial<Record<string, { schema: { anyOf?: { type?: string }[] } }>>;
}

/** The generator marks every body as required. Raw content may be empty, and Fastify validates a missing body as null. */
function markOptionalBodies<Document extends object>(document: Document): Document {
  const { paths } = document as { paths: Record<string, Record<string, { requestBody?: RequestBody }>> };
  for (const { requestBody } of Object.values(paths).flatMap((methods) => Object.values(methods))) {
    const json = requestBody?.content["application/json"];
    const isOptional = json === undefined || json.schema.anyOf?.some(({ type }) => type === "null") === true;
    if (requestBody !== undefined && isOptional) requestBody.required = false;
  }
  return document;
}

/** Must run before the routes that the document describes. */
export async function registerOpenApi(
  app: FastifyInstance,
  { identity, config, formation, workloadModules }: AppDeps,
): Promise<void> {
  await app.register(swagger, {
    openapi: {
      openapi: "3.1.0",
      info: {
        title: "quorumkit node",
        version: identity.version,
        description:
          "The HTTP API of a quorumkit node. Errors are problem documents (RFC 9457) with a stable `code`. Every response has an x-request-id header.",
        license: { name: "Apache-2.0", identifier: "Apache-2.0" },
      },
      components: {
        securitySchemes: {
          bearer: {
            type: "http",
            scheme: "bearer",
            description:
              "The admin token, an API key, or a token from a provider in security.auth. Operations that list it as optional require it if security.auth.enabled is true.",
          },
          apiKey: { type: "apiKey", in: "header", name: "X-API-Key" },
          node: {
            type: "http",
            scheme: "bearer",
            bearerFormat: "JWT",
            description: "Per-request signature that a node creates with the join token",
          },
        },
      },
      tags: [
        { name: "probes", description: "Probes for orchestrators and load balancers" },
        { name: "status", description: "Node identity and status" },
        { name: "health", description: "Detailed health checks" },
        { name: "cluster", description: "Members, leadership, replication, events and integrity" },
        { name: "admin", description: "Cluster and node administration" },
        { name: "key-value", description: "JSON key-value store with compare-and-swap and watch" },
        ...workloadModules.flatMap(({ apiTags = [] }) => apiTags),
        { name: "auth", description: "Password login" },
        { name: "config", description: "Node configuration" },
        { name: "debug", description: "Troubleshooting" },
      ],
    },
    transform: (document) => {
      const schema = completeSchema(document.route, getSecurity(document.route, formation.authenticator));
      return nameWildcard(jsonSchemaTransform({ ...document, schema }));
    },
    transformObject: (document) => markOptionalBodies(jsonSchemaTransformObject(document)),
  });
  app.get(openApiPath, { schema: { hide: true } }, (_request, reply) => {
    if (!config.current.api.docs) throw new ApiProblem("not-found", "api.docs is disabled");
    return reply.type("application/json; charset=utf-8").send(JSON.stringify(app.swagger()));
  });
}
