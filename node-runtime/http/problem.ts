/** Errors of the API: RFC 9457 problem documents with a stable code. */
import { z } from "zod";

interface ProblemType {
  status: number;
  title: string;
}

/** The codes that all nodes share; a workload has its own in `problems.ts`. Codes are stable, and clients may switch on them. */
export const problemCodes = {
  "invalid-request": { status: 400, title: "The request is not valid" },
  unauthorized: { status: 401, title: "A credential is needed" },
  "login-refused": { status: 401, title: "The user name or the password is wrong" },
  "join-token-wrong": { status: 401, title: "The request is not signed with the join token of this cluster" },
  "request-replayed": { status: 401, title: "The signature of the request has been used before" },
  forbidden: { status: 403, title: "The credential does not allow this" },
  "admin-closed": { status: 403, title: "The admin API is closed" },
  "unknown-node": { status: 403, title: "The node is not one of this cluster" },
  "not-found": { status: 404, title: "There is no such thing" },
  "method-not-allowed": { status: 405, title: "The path does not take this method" },
  "request-timeout": { status: 408, title: "The request took too long to arrive" },
  conflict: { status: 409, title: "The state does not allow this" },
  "clock-skew": { status: 409, title: "The clocks of the nodes differ too much" },
  "foreign-data": { status: 409, title: "The data belongs to another cluster" },
  "node-id-taken": { status: 409, title: "A member with that id is there already" },
  "join-busy": { status: 409, title: "Another node is joining" },
  "not-leader": { status: 409, title: "This node does not lead" },
  "not-a-member": { status: 409, title: "The node is not a member of the cluster" },
  "quorum-would-be-lost": { status: 409, title: "The cluster would lose its quorum" },
  "member-draining": { status: 409, title: "The member's data is still moving to the other members" },
  "lone-node": { status: 409, title: "The node is alone: it has no cluster to change" },
  "no-standbys": { status: 409, title: "The cluster has no standbys in other regions" },
  "backups-off": { status: 409, title: "The cluster makes no backups" },
  "compare-failed": { status: 409, title: "The compared revision is not the current one" },
  "revision-compacted": { status: 410, title: "The revision is no longer kept" },
  "body-too-large": { status: 413, title: "The body is too large" },
  "unsupported-media-type": { status: 415, title: "The content type is not accepted" },
  "precondition-failed": { status: 412, title: "The precondition of the request does not hold" },
  "not-primary": { status: 421, title: "Another region is the primary" },
  "headers-too-large": { status: 431, title: "The headers are too large" },
  "config-invalid": { status: 422, title: "The config is not valid" },
  "config-not-hot": { status: 409, title: "The change needs a restart" },
  "too-many-requests": { status: 429, title: "Too many requests" },
  "quota-exceeded": { status: 429, title: "The quota of the day is used up" },
  "internal-error": { status: 500, title: "The node failed" },
  "workload-unavailable": { status: 501, title: "The node does not serve this workload" },
  "peer-unreachable": { status: 502, title: "Another node of the cluster did not answer" },
  "backup-failed": { status: 502, title: "The backup storage can't be used" },
  "provider-unavailable": { status: 503, title: "The identity provider can't be asked" },
  "not-ready": { status: 503, title: "The node is not ready" },
  "shutting-down": { status: 503, title: "The node is shutting down" },
  "no-quorum": { status: 503, title: "The node can't reach a majority of the members" },
  "no-primary": { status: 503, title: "The region is not the primary, and knows of none" },
  "store-unavailable": { status: 503, title: "The store can't take writes" },
  overloaded: { status: 503, title: "The node is overloaded" },
  "deadline-exceeded": { status: 504, title: "The operation took too long" },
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
    code: z.string().describe("Stable; switch on this"),
    detail: z.string().describe("What is wrong with this request, and the fix"),
    instance: z.string().describe("Names the request; the id is also in x-request-id and in the node's log"),
  })
  .meta({ id: "Problem", description: "Problem document (RFC 9457)" });

const descriptions: Readonly<Record<number, string>> = {
  400: "The request is not valid; `errors` locates each field",
  401: "A credential is needed",
  403: "The credential does not allow this, or the admin API is closed",
  404: "There is no such thing",
  409: "The state does not allow this",
  410: "The revision is no longer kept",
  412: "The precondition does not hold",
  413: "The body is too large",
  415: "The content type is not accepted",
  422: "The config is not valid",
  429: "Too many requests",
  501: "The node does not serve this workload",
  502: "What the node asked for this did not do it",
  503: "The node can't serve this now",
  504: "The operation took too long",
  507: "A capacity limit has been reached; `reason` names it",
};

/** Returns the OpenAPI `response` entries for these error statuses. */
export function problemResponses(...statuses: (keyof typeof descriptions)[]) {
  return Object.fromEntries(
    statuses.map((status) => [
      status,
      {
        description: descriptions[status] ?? "A problem",
        content: { "application/problem+json": { schema: problemSchema } },
      },
    ]),
  );
}
