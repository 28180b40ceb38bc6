/** Returns errors that nginx itself generates as problem documents (RFC 9457), like those of the nodes. */
import type { ClusterSpec, SystemName } from "@quorumkit/schema";
import { getRouteClasses, getWorkload, type RouteClass } from "@quorumkit/schema/internal/workloads.ts";
import { suppressedErrorHeader } from "@quorumkit/schema/internal/workloads/routes.ts";
import { block, headerVariable } from "./syntax.ts";

interface Problem {
  status: number;
  code: string;
  title: string;
  detail: string;
  /** Seconds after which the request may be retried. */
  retryAfter?: number;
  /** nginx's internal codes for this status. All of them occur before nginx has read the path. */
  internal?: readonly number[];
  /** Whether the problem can occur before nginx has read the path. */
  early?: boolean;
  /** Whether a node may have received the request. */
  outcome?: boolean;
}

export const problems: readonly Problem[] = [
  {
    status: 400,
    code: "invalid-request",
    title: "The request is not valid",
    detail: "the request is malformed, or the load balancer requires HTTPS or a client certificate",
    internal: [495, 496, 497],
    early: true,
  },
  {
    status: 401,
    code: "unauthorized",
    title: "Authentication is required",
    detail: "admin paths require a user name and password (basic auth); send the API key in X-API-Key",
  },
  {
    status: 403,
    code: "forbidden",
    title: "Permission denied",
    detail: "the address of the client is not in a network that may access this path",
  },
  { status: 404, code: "not-found", title: "Not found", detail: "the load balancer has no such path" },
  {
    status: 405,
    code: "method-not-allowed",
    title: "Method not allowed",
    detail: "use GET, HEAD, OPTIONS, POST, PUT, PATCH or DELETE",
  },
  {
    status: 408,
    code: "request-timeout",
    title: "The request took too long to arrive",
    detail: "the request did not arrive in time",
    early: true,
  },
  {
    status: 413,
    code: "body-too-large",
    title: "The body is too large",
    detail: "the body is larger than load_balancer.max_body_size",
  },
  { status: 414, code: "uri-too-long", title: "The URL is too long", detail: "the URL is too long", early: true },
  {
    status: 421,
    code: "misdirected",
    title: "Misdirected request",
    detail: "the load balancer does not serve this host name",
  },
  {
    status: 429,
    code: "too-many-requests",
    title: "Too many requests",
    detail: "a limit in load_balancer.rate_limits or load_balancer.connections was exceeded",
    retryAfter: 1,
  },
  {
    status: 431,
    code: "headers-too-large",
    title: "The headers are too large",
    detail: "the headers exceed the size limit of the load balancer",
    internal: [494],
    early: true,
  },
  {
    status: 500,
    code: "internal-error",
    title: "Internal error in the load balancer",
    detail: "see the log of the load balancer for the cause",
  },
  {
    status: 502,
    code: "peer-unreachable",
    title: "A node did not respond",
    detail: "the node did not respond, and the request could not be retried on a different node",
    retryAfter: 1,
    outcome: true,
  },
  {
    status: 503,
    code: "not-ready",
    title: "No node is ready",
    detail: "no node of the cluster is ready",
    retryAfter: 1,
    outcome: true,
  },
  {
    status: 504,
    code: "deadline-exceeded",
    title: "The operation timed out",
    detail: "the node did not respond in time",
    retryAfter: 1,
    outcome: true,
  },
];

/** nginx reports it as 502, with the name of the upstream group instead of an address. */
const overloaded: Problem = {
  status: 503,
  code: "overloaded",
  title: "The nodes are overloaded",
  detail: "all nodes are at their limit of requests (load_balancer.connections.per_node); try again later",
  outcome: true,
};

/** The errors that the `fallback` of a route class replaces. */
const transientStatuses = [429, 502, 503, 504];

/** nginx cannot sleep, so a fallback is padded to this size and sent at this rate per second. It takes up to two seconds. */
const fallbackBytes = 256;

const fallbackPath = "/.load-balancer/fallback/";

/**
 * Defines `$outcome`: whether the failed request may have been applied, with the same values as the nodes use. If it is
 * unknown, only a read can determine it.
 */
export function problemMaps(spec: Pick<ClusterSpec, "system">): string[] {
  // The bytes sent to each node that was tried, or `-` if there was no connection. A retry changes it.
  const outcome = block("map $upstream_bytes_sent $outcome", [
    "volatile;",
    `"~[1-9]" unknown;`,
    "default not-applied;",
  ]);
  const { errorField: field, errorDocument } = getWorkload(spec.system).routes ?? {};
  const contentType = [
    ...block("map $request_path $error_type", [
      ...(errorDocument === undefined ? [] : [`"~^${errorDocument.path}" application/json;`]),
      "default application/problem+json;",
    ]),
    ...block("map $upstream_addr $overloaded_type", [`"~[a-z]$" $error_type;`, `default "";`]),
  ];
  if (field === undefined) return [...outcome, ...contentType];
  const wrapper = (side: "open" | "close"): string[] =>
    block(`map $request_path $error_${side}`, [`"~^${field.path}" '${field[side]}';`, `default "";`]);
  return [...outcome, ...contentType, ...wrapper("open"), ...wrapper("close")];
}

/** Maps each error to its problem location. The location itself handles the statuses in `except`. */
export function errorPages({ system }: Pick<ClusterSpec, "system">, except: readonly number[] = []): string[] {
  const variableStatuses = listFallbacks(system).length === 0 ? [502] : transientStatuses;
  return problems
    .filter(({ status }) => !except.includes(status))
    .flatMap(({ status, internal = [], early }) => [
      // `=` lets the location choose the status.
      `error_page ${status} ${variableStatuses.includes(status) ? "= " : ""}${problemLocationName(status, early === true)};`,
      ...internal.map((code) => `error_page ${code} =${status} ${problemLocationName(status, early === true)};`),
    ]);
}

/**
 * Returns the locations that serve the problem documents. `headers` are added to every response; `spec` is set only for the
 * API.
 */
export function problemLocations(headers: readonly string[], spec?: Pick<ClusterSpec, "system">): string[] {
  const { errorField, errorDocument, rateLimitError } = (spec && getWorkload(spec.system).routes) ?? {};
  const fallbacks = spec === undefined ? [] : listFallbacks(spec.system);
  const documents = problems.flatMap((problem) => {
    const { status, retryAfter, early } = problem;
    const detail =
      (spec !== undefined && status === 413 ? describeBodyLimits(spec.system) : undefined) ?? problem.detail;
    const respond = (body: string, code = status): string => `return ${code} '${body.replaceAll("'", "\\'")}';`;
    const ifOverloaded = (type: string, body: string): string[] =>
      status === 502 && spec !== undefined
        ? block(`if ($overloaded_type = ${type})`, [respond(body, overloaded.status)])
        : [];
    return block(`location ${early === true ? "= " : ""}${problemLocationName(status, early === true)}`, [
      ...(early === true ? ["internal;"] : []),
      // `default_type` accepts no variable.
      ...(errorDocument === undefined
        ? ["default_type application/problem+json;"]
        : [`default_type "";`, "add_header Content-Type $error_type always;"]),
      ...headers,
      ...(retryAfter === undefined ? [] : [`add_header Retry-After ${retryAfter} always;`]),
      ...(transientStatuses.includes(status) ? fallbacks : []).flatMap(({ route }) =>
        block(`if ($request_route = ${route})`, [
          `set $suppressed_error "${status} ${problem.code}";`,
          `rewrite ^ ${fallbackPath}${route} last;`,
        ]),
      ),
      ...(status === 429 && rateLimitError !== undefined
        ? block(`if (${headerVariable(rateLimitError.header)} ~ "^${rateLimitError.value}")`, [
            respond(JSON.stringify(rateLimitError.document)),
          ])
        : []),
      ...ifOverloaded("application/problem+json", formatProblemDocument(overloaded, errorField !== undefined)),
      ...(errorDocument === undefined
        ? []
        : [
            ...ifOverloaded(
              "application/json",
              JSON.stringify(errorDocument.format(overloaded.status, overloaded.detail)),
            ),
            ...block("if ($error_type = application/json)", [
              respond(JSON.stringify(errorDocument.format(status, detail))),
            ]),
          ]),
      respond(formatProblemDocument({ ...problem, detail }, errorField !== undefined)),
    ]);
  });
  return [...documents, ...fallbacks.flatMap((fallback) => fallbackLocation(fallback, headers))];
}

type Fallback = NonNullable<RouteClass["fallback"]> & { route: string };

function listFallbacks(system: SystemName): Fallback[] {
  return [...getRouteClasses(system)].flatMap(([route, { fallback }]) => (fallback ? [{ route, ...fallback }] : []));
}

function fallbackLocation({ route, contentType, body }: Fallback, headers: readonly string[]): string[] {
  return block(`location = ${fallbackPath}${route}`, [
    "internal;",
    `default_type ${contentType};`,
    ...headers,
    `add_header ${suppressedErrorHeader} $suppressed_error;`,
    `limit_rate ${fallbackBytes};`,
    `return 200 '${JSON.stringify(body).padEnd(fallbackBytes)}';`,
  ]);
}

/** nginx cannot use a named location before it has read the path, so early problems have an internal path. */
function problemLocationName(status: number, early: boolean): string {
  return early ? `/.load-balancer/problem/${status}` : `@problem_${status}`;
}

/** Names the body limits of the system's route classes, if it has any. */
function describeBodyLimits(system: SystemName): string | undefined {
  const limits = [...getRouteClasses(system).values()].flatMap(({ maxBody }) => maxBody?.description ?? []);
  if (limits.length === 0) return undefined;
  return `the body is larger than ${[...new Set(limits)].join(", or ")}, or load_balancer.max_body_size for other paths`;
}

function formatProblemDocument({ status, code, title, detail, outcome }: Problem, hasErrorField: boolean): string {
  const document = {
    type: `urn:quorumkit:problem:${code}`,
    title,
    status,
    code,
    detail,
    ...(outcome === true ? { outcome: "$outcome" } : {}),
    request_id: "$answer_request_id",
  };
  const text = JSON.stringify(document);
  const error = hasErrorField ? `,"error":$error_open${JSON.stringify(detail)}$error_close}` : "}";
  return `${text.slice(0, -1)}${error}`;
}
