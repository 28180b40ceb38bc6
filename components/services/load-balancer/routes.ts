/** Which way a request goes, by its method and path. */
import { systems, type ClusterSpec } from "@quorumkit/schema";
import { isStandby, regionRoutes } from "./regions.ts";
import { block } from "./text.ts";

/** The ways: each is a location of its own. */
export type Route =
  | "read"
  | "stream"
  | "search"
  | "inference"
  | "blobs"
  | "write"
  | "once"
  | "admin"
  | "check"
  | "regions"
  | "other";

/** Paths that only administrators use, whatever the method. */
const adminPaths = ["/admin", "/api/debug", "/api/maintenance", "/api/v1/maintenance"];

/** Paths that everybody may read, and only administrators change. */
const adminChangePaths = ["/api/v1/cluster", "/api/v1/config"];

const healthPaths = ["/health", "/api/health", "/api/v1/health", "/api/v1/ready", "/api/v1/startup"];

/** Operations of Ollama's own API that any node passes on to a model server. */
const ollamaOperations = [
  "generate",
  "chat",
  "embed",
  "embeddings",
  "show",
  "pull",
  "push",
  "create",
  "copy",
  "delete",
] as const;

/** Paths of model servers: OpenAI's API, and Ollama's. As expressions, without their beginning. */
const modelPath = `/(?:v1/|api/(?:${ollamaOperations.join("|")})(?:/|$))`;
const blobsPath = "/api/blobs/";

/** Paths of model servers, each with the route that its requests take, in the order in which they are compared. */
export const modelPaths = [
  { route: "blobs", expression: blobsPath },
  { route: "inference", expression: modelPath },
] as const;

/** Whether requests of the system go to model servers. */
export function servesModels({ system }: Pick<ClusterSpec, "system">): boolean {
  return systems[system].workload === "inference";
}

/** Headers and parameters that make a write conditional. */
const conditions = "$http_if_match$http_if_none_match$http_if_unmodified_since$arg_compare_revision";

/**
 * Defines `$request_path` (as it came, without the query), `$request_route` and `$request_kind` (the metric's label).
 * Paths are compared as nginx reads them: decoded, and without dots and double slashes.
 */
export function routeMaps(spec: Pick<ClusterSpec, "system" | "regions">): string[] {
  const { paths } = systems[spec.system];
  const ownAdmin = [...adminPaths, paths.admin].filter((path) => !adminChangePaths.includes(path));
  const health = anyOf([...healthPaths, paths.health]);
  const safe = "(?:GET|HEAD|OPTIONS)";
  const models = servesModels(spec);
  return [
    ...block("map $request_uri $request_path", [`"~^(?<path_alone>[^?#]*)" $path_alone;`, `default "";`]),
    ...block(`map "${conditions}" $conditional`, [`"" "";`, "default conditional;"]),
    ...block("map $http_accept $wants_stream", [
      `"~*(?:text/event-stream|application/x-ndjson)" stream;`,
      `default "";`,
    ]),
    ...block(`map "$request_method $conditional $wants_stream $uri"  $request_route`, [
      ...regionRoutes(spec),
      `"~^[A-Z]+ \\w* \\w* ${anyOf(ownAdmin)}(?:/|$)" admin;`,
      `"~^(?!${safe} )[A-Z]+ \\w* \\w* ${anyOf(adminChangePaths)}(?:/|$)" admin;`,
      ...(models
        ? [
            `"~^(?:POST|DELETE|HEAD) \\w* \\w* ${blobsPath}" blobs;`,
            `"~^[A-Z]+ \\w* \\w* /v1/" inference;`,
            `"~^(?:POST|DELETE|HEAD) \\w* \\w* ${modelPath}" inference;`,
          ]
        : []),
      `"~^GET \\w* stream " stream;`,
      `"~^GET \\w* \\w* /.*[-/](?:watch|stream)$" stream;`,
      `"~^${safe} " read;`,
      `"~^POST \\w* \\w* /api/(?:.*/)?search/?$" search;`,
      `"~^POST \\w* \\w* /api/(?:v1/)?(?:generate|chat|inference)(?:/|$)" inference;`,
      `"~^(?:PUT|DELETE) conditional " once;`,
      `"~^(?:POST|PUT|PATCH|DELETE) " write;`,
      "default other;",
    ]),
    ...block(`map "$request_route $request_method $uri" $request_kind`, [
      `"~^read ${safe} ${health}$" health;`,
      `"~^(?:read|stream) " read;`,
      `"~^(?:write|once) " write;`,
      `"~^search " search;`,
      ...(models ? [`"~^(?:inference|blobs) " inference;`] : []),
      `"~^admin " admin;`,
      ...(isStandby(spec) ? [`"~^check " health;`, `"~^regions " admin;`] : []),
      "default other;",
    ]),
  ];
}

function anyOf(paths: readonly string[]): string {
  return `(?:${[...new Set(paths)].map((path) => path.replace(/[.*+?^${}()|[\]\\]/g, "\\$&")).join("|")})`;
}
