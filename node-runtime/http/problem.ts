/** Errors of the API: RFC 9457 problem documents with a stable code. */
import * as z from "zod";

interface ProblemType {
  status: number;
  title: string;
}

/** The codes that all nodes share; a workload has its own in `problems.ts`. Codes are stable, and clients may switch on them. */
export const problemCodes = {
  "invalid-request": { status: 400, title: "The request is not valid" },
  unauthorized: { status: 401, title: "Authentication is required" },
  "login-refused": { status: 401, title: "The user name or password is incorrect" },
  "join-token-wrong": { status: 401, title: "The request is not signed with this cluster's join token" },
  "request-replayed": { status: 401, title: "The request signature has already been used" },
  forbidden: { status: 403, title: "Permission denied" },
  "admin-closed": { status: 403, title: "The admin API is disabled" },
  "unknown-node": { status: 403, title: "The node is unknown to this cluster" },
  "not-found": { status: 404, title: "Not found" },
  "method-not-allowed": { status: 405, title: "Method not allowed" },
  "request-timeout": { status: 408, title: "The request took too long to arrive" },
  conflict: { status: 409, title: "The request conflicts with the current state" },
  "clock-skew": { status: 409, title: "The clock skew between the nodes is too large" },
  "foreign-data": { status: 409, title: "The data belongs to a different cluster" },
  "node-id-taken": { status: 409, title: "A member with this ID already exists" },
  "join-busy": { status: 409, title: "Another node is joining" },
  "not-leader": { status: 409, title: "This node is not the leader" },
  "not-a-member": { status: 409, title: "The node is not a member of the cluster" },
  "quorum-would-be-lost": { status: 409, title: "The cluster would lose its quorum" },
  "member-draining": { status: 409, title: "The member's data is still moving to the other members" },
  "lone-node": { status: 409, title: "A single node has no membership to change" },
  "no-standbys": { status: 409, title: "The cluster has no standby regions" },
  "backups-off": { status: 409, title: "Backups are disabled" },
  "compare-failed": { status: 409, title: "The key is not at the expected revision" },
  "revision-compacted": { status: 410, title: "The revision has been compacted" },
  "body-too-large": { status: 413, title: "The body is too large" },
  "unsupported-media-type": { status: 415, title: "The content type is not supported" },
  "precondition-failed": { status: 412, title: "Precondition failed" },
  "not-primary": { status: 421, title: "Another region is the primary" },
  "headers-too-large": { status: 431, title: "The headers are too large" },
  "config-invalid": { status: 422, title: "The config is not valid" },
  "config-not-hot": { status: 409, title: "The change requires a restart" },
  "too-many-requests": { status: 429, title: "Too many requests" },
  "quota-exceeded": { status: 429, title: "The daily quota is exceeded" },
  "internal-error": { status: 500, title: "Internal error" },
  "workload-unavailable": { status: 501, title: "The node does not serve this workload" },
  "peer-unreachable": { status: 502, title: "Another node of the cluster did not respond" },
  "backup-failed": { status: 502, title: "The backup storage is not usable" },
  "provider-unavailable": { status: 503, title: "The identity provider is unavailable" },
  "not-ready": { status: 503, title: "The node is not ready" },
  "shutting-down": { status: 503, title: "The node is shutting down" },
  "no-quorum": { status: 503, title: "The node cannot reach a majority of the members" },
  "no-primary": { status: 503, title: "This region is not the primary, and no primary is known" },
  "store-unavailable": { status: 503, title: "The store is not accepting writes" },
  "read-only": { status: 503, title: "The cluster is read-only" },
  overloaded: { status: 503, title: "The node is overloaded" },
  "deadline-exceeded": { status: 504, title: "The operation timed out" },
} as const satisfies Record<string, ProblemType>;

export type ProblemCode = keyof typeof problemCodes;

interface ProblemExtras {
  /** Response headers, for example `retry-after` in seconds. */
  headers?: Record<string, string>;
  /** Extension members of the document, in snake_case. Must not contain secrets. */
  members?: Record<string, unknown>;
  cause?: unknown;
}

/** An error that becomes a problem document. `detail` is shown to the client: it names the field, the value and the fix. */
export class ApiProblem extends Error {
  override readonly name = "ApiProblem";
  readonly code: string;
  readonly title: string;
  readonly statusCode: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly members: Readonly<Record<string, unknown>>;

  constructor(type: ProblemCode | (ProblemType & { code: string }), detail: string, extras: ProblemExtras = {}) {
    super(detail, extras.cause === undefined ? undefined : { cause: extras.cause });
    const { code, status, title } = typeof type === "string" ? { code: type, ...problemCodes[type] } : type;
    this.code = code;
    this.title = title;
    this.statusCode = status;
    this.headers = extras.headers ?? {};
    this.members = extras.members ?? {};
  }

  /** Returns a problem of the same type. It keeps the headers and the cause, but not the members, which describe the old detail. */
  withDetail(detail: string, extras: ProblemExtras = {}): ApiProblem {
    const { code, title, statusCode: status, headers, cause } = this;
    return new ApiProblem({ code, title, status }, detail, { headers, cause, ...extras });
  }
}

/** Rejects a request before it has had any effect, so the client may repeat it, even if it is a write. */
export function retryLater(code: "not-ready" | "overloaded", detail: string, seconds = 1): ApiProblem {
  return new ApiProblem(code, detail, {
    headers: { "retry-after": `${seconds}` },
    members: { outcome: "not-applied" },
  });
}

/** Returns a function that creates problems with a workload's own codes. */
export function createProblemFactory<Code extends string>(
  types: Readonly<Record<Code, ProblemType>>,
): (code: Code, detail: string, extras?: ProblemExtras) => ApiProblem {
  return (code, detail, extras) => new ApiProblem({ code, ...types[code] }, detail, extras);
}

export function problemDocument(problem: ApiProblem, instance: string): Record<string, unknown> {
  return {
    type: `urn:quorumkit:problem:${problem.code}`,
    title: problem.title,
    status: problem.statusCode,
    code: problem.code,
    detail: problem.message,
    instance,
    ...problem.members,
  };
}

const problemSchema = z
  .looseObject({
    type: z.string().describe("urn:quorumkit:problem:<code>"),
    title: z.string(),
    status: z.int(),
    code: z.string().describe("Stable, machine-readable error code"),
    detail: z.string().describe("What went wrong and how to fix it"),
    instance: z
      .string()
      .describe("Identifies the request. The ID is also in the x-request-id header and in the node's log"),
  })
  .meta({ id: "Problem", description: "Problem document (RFC 9457)" });

const descriptions: Readonly<Record<number, string>> = {
  400: "The request is not valid; `errors` lists the invalid fields",
  401: "Authentication is required",
  403: "Permission denied, or the admin API is disabled",
  404: "Not found",
  409: "The request conflicts with the current state",
  410: "The revision has been compacted",
  412: "Precondition failed",
  413: "The body is too large",
  415: "The content type is not supported",
  416: "The range is outside the content",
  422: "The config is not valid",
  429: "Too many requests",
  501: "The node does not serve this workload",
  502: "A request to another node or an upstream service failed",
  503: "The node is temporarily unable to serve the request",
  504: "The operation timed out",
  507: "A capacity limit has been reached; `reason` names it",
};

/** Returns the OpenAPI `response` entries for these error statuses. */
export function problemResponses(...statuses: (keyof typeof descriptions)[]) {
  return Object.fromEntries(
    statuses.map((status) => [
      status,
      {
        description: descriptions[status] ?? "Error",
        content: { "application/problem+json": { schema: problemSchema } },
      },
    ]),
  );
}
