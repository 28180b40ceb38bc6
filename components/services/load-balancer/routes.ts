/** Classifies requests into routes by method, path and headers. */
import { type ClusterSpec, systems } from "@quorumkit/schema";
import { groupBy } from "@quorumkit/schema/internal/kit/maps.ts";
import { getRouteTable, globalRouteTables, type RouteTable } from "@quorumkit/schema/internal/workloads.ts";
import { isStandby, regionRoutes } from "./regions.ts";
import { block, headerVariable } from "./syntax.ts";

/** Paths that are admin-only for every method. */
const adminPaths = ["/admin", "/api/debug", "/debug", "/api/maintenance", "/api/v1/maintenance"];

/** Paths that any client may read but only admins may change. */
const adminChangePaths = ["/api/v1/cluster", "/api/v1/config"];

const healthPaths = ["/health", "/api/health", "/api/v1/health", "/api/v1/ready", "/api/v1/startup"];

/** Headers and parameters that make a write conditional. */
const conditions = "$http_if_match$http_if_none_match$http_if_unmodified_since$arg_compare_revision";

/**
 * Defines `$request_path` (raw, without the query), `$request_route` and `$request_kind` (the metric label). Routes match
 * the normalized path: decoded, without dot segments and double slashes.
 */
export function routeMaps(spec: Pick<ClusterSpec, "system" | "regions">): string[] {
  const { paths } = systems[spec.system];
  const adminOnlyPaths = [...adminPaths, paths.admin].filter((path) => !adminChangePaths.includes(path));
  const health = anyOf([...healthPaths, paths.health]);
  const safe = "(?:GET|HEAD|OPTIONS)";
  const table = getRouteTable(spec.system);
  const classesByKind = groupBy(Object.entries(table.classes), ([, { kind }]) => kind);
  return [
    ...block("map $request_uri $request_path", [`"~^(?<path_alone>[^?#]*)" $path_alone;`, `default "";`]),
    ...block(`map "${conditions}" $conditional`, [`"" "";`, "default conditional;"]),
    ...block("map $http_accept $wants_stream", [
      `"~*(?:text/event-stream|application/x-ndjson)" stream;`,
      `default "";`,
    ]),
    ...block(
      `map "$request_method $conditional $wants_stream $uri"  ${table.operations ? "$path_route" : "$request_route"}`,
      [
        ...regionRoutes(spec),
        `"~^[A-Z]+ \\w* \\w* ${anyOf(adminOnlyPaths)}(?:/|$)" admin;`,
        `"~^(?!${safe} )[A-Z]+ \\w* \\w* ${anyOf(adminChangePaths)}(?:/|$)" admin;`,
        ...matchLines(table),
        `"~^GET \\w* stream " stream;`,
        `"~^GET \\w* \\w* /.*[-/](?:watch|stream)$" stream;`,
        `"~^${safe} " read;`,
        `"~^POST \\w* \\w* /api/(?:.*/)?search/?$" search;`,
        ...globalRouteTables.flatMap(matchLines),
        `"~^(?:PUT|DELETE) conditional " once;`,
        `"~^(?:POST|PUT|PATCH|DELETE) " write;`,
        "default other;",
      ],
    ),
    ...operationMap(table),
    ...block(`map "$request_route $request_method $uri" $request_kind`, [
      `"~^read ${safe} ${health}$" health;`,
      `"~^(?:read|stream) " read;`,
      `"~^(?:write|once) " write;`,
      `"~^search " search;`,
      ...[...classesByKind].map(([kind, classes]) => `"~^${anyOf(classes.map(([name]) => name))} " ${kind};`),
      `"~^admin " admin;`,
      ...(isStandby(spec) ? [`"~^check " health;`, `"~^regions " admin;`] : []),
      "default other;",
    ]),
  ];
}

function operationMap({ operations }: RouteTable): string[] {
  if (operations === undefined) return [];
  const { url, header, matches } = operations;
  return block(`map "$path_route $request_method $request_uri ${headerVariable(header)}" $request_route`, [
    ...matches.map(({ value, class: name }) => `"~^write POST ${url} ${value}" ${name};`),
    "default $path_route;",
  ]);
}

function matchLines({ matches }: RouteTable): string[] {
  return matches.map(({ methods, path, class: name }) => {
    const method = methods === undefined ? "[A-Z]+" : methods.length === 1 ? methods.join("") : anyOf(methods);
    return `"~^${method} \\w* \\w* ${path}" ${name};`;
  });
}

function anyOf(paths: readonly string[]): string {
  return `(?:${[...new Set(paths)].map((path) => path.replace(/[.*+?^${}()|[\]\\]/g, "\\$&")).join("|")})`;
}
