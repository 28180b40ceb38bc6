/** The route options and request properties that this API adds to Fastify. */
import { randomUUID } from "node:crypto";
import type { IncomingMessage } from "node:http";
import type { FastifyBaseLogger, FastifyRequest as Request, FastifySchema } from "fastify";
import type { Bindings, ChildLoggerOptions } from "pino";
import * as z from "zod";
import type { Span } from "../common/spans.ts";
import type { PrincipalLimits } from "./access/principal-limits.ts";
import type { CredentialKind, QuotaKind } from "./access/keyring.ts";
import type { Access } from "./access/permissions.ts";
import type { Capacity } from "./capacity.ts";

declare module "fastify" {
  interface FastifyContextConfig {
    /** The access level that a caller needs. Default: `data`. */
    access?: Access;
    /** Whether the route is served under overload. By default, the request hooks derive it. */
    capacity?: Capacity;
    /** An endless response. It is neither timed nor counted as in flight. */
    stream?: boolean;
    /** A long poll. Its duration does not reflect the node's latency. */
    waits?: boolean;
    /** Whether a long poll ends immediately if its principal's access is revoked. Set by the request hooks. */
    endsOnRevocation?: boolean;
    /** Exempt from api.request_timeout. Its duration does not reflect the node's latency. */
    untimed?: boolean;
    /**
     * By default, a request above a rate limit gets 429. `delayed`: it waits instead. `exempt`: it continues work that was
     * already admitted, so it is never shed, and rate limits apply only if its client keeps failing.
     */
    rateLimit?: "delayed" | "exempt";
    /** False for POST routes that only read, or that nodes call constantly: only rejections are audited. */
    audited?: boolean;
    /** The route deletes data, so it rejects unknown parameters. Default: true for DELETE routes that are not hidden. */
    destructive?: boolean;
    /** Served even before the node is ready, and while it drains or is overloaded. */
    always?: boolean;
    /** A check whose 503 means "no", and does not count as a failure of the node. */
    expects503?: boolean;
    /** A workload route that standby regions also serve. */
    anyRegion?: boolean;
    /** A read that standby regions serve from their replica, as if it had `consistency=stale`. */
    readsReplica?: boolean;
    /** Accepts a credential as the password of Basic authentication. Browsers cache those, so most routes do not. */
    basicAuth?: boolean;
    /** Accepts AWS Signature Version 4 for the service `sqs`. The route's body must be a Buffer. */
    sigV4?: boolean;
    /** Returns the credential that a bearer token stands for, which is then checked as usual. Undefined means none. */
    unwrapCredential?: (request: Request, text: string) => string | undefined;
    /** Whether a data route admits this request without a credential, even though authentication is enabled. */
    allowsAnonymous?: (request: Request) => boolean;
    /** The required permission if access level and method do not determine it, such as `search:execute`. */
    permission?: string;
    /** The route enforces the scope of a confined API key. All other routes reject such a key. */
    checksScope?: true;
    /** The route applies its own rules to the Origin header, instead of the node's. */
    checksOrigin?: true;
    /** The daily API key quota that the request uses one unit of. The unit is refunded if the request fails. */
    quota?: QuotaKind;
    /** Whether a request signed with the join token is admitted with all permissions. */
    peers?: boolean;
    /** Whether that signature excludes the body, which is streamed and has its digest in the path. */
    unsignedBody?: boolean;
    /** One node may pass the request to another. */
    forwarded?: boolean;
    /** Omits the browser security headers, for high-volume responses that only programs read. */
    bare?: boolean;
    /** The option that sets the route's `bodyLimit`. Default: api.body_limit. */
    bodyLimitOption?: string;
    /** Body fields that the route receives as unparsed JSON text. */
    keepsText?: readonly string[];
    /** Parts of the schema that only the OpenAPI document has, because the route parses or writes them itself. */
    documented?: FastifySchema;
  }
  interface FastifyRequest {
    /** The name of the authenticated principal. Null if no credential was required. */
    holder: string | null;
    credential: CredentialKind | null;
    /** The code of the problem that rejected the request, or null. */
    rejectionCode: string | null;
    /** Whether the request is already in the audit log. */
    audited: boolean;
    /** What the request deletes, for the audit log. A route sets it before deleting, unless DELETE and the path say it all. */
    deletion: Readonly<Record<string, unknown>> | null;
    /** The principal's limits. Null if no credential was required. */
    holderLimits: PrincipalLimits | null;
    /** The bytes of a JSON body, if the route is `forwarded`. */
    rawBody?: Buffer;
    /** Undefined if tracing is off or the route is not traced. */
    span?: Span | undefined;
  }
}

/** For `config.documented` of a route whose body is arbitrary bytes. */
export const rawBody: FastifySchema = {
  consumes: ["application/octet-stream"],
  body: z.string().meta({ format: "binary" }),
};

export const requestIdHeader = "x-request-id";

const validRequestId = /^[A-Za-z0-9][A-Za-z0-9._:@/+=-]{0,127}$/;

/** Returns the caller's request ID if it is valid, so logs can be correlated across services; otherwise a new ID. */
export function getRequestId(request: Pick<IncomingMessage, "headers">): string {
  const given = request.headers[requestIdHeader];
  return typeof given === "string" && validRequestId.test(given) ? given : randomUUID();
}

// Log lines carry the request ID. Few requests log anything, and a pino child logger costs more than a key lookup, so the
// child is created on the first line.

type LogArgs = [first: unknown, ...rest: unknown[]];
type Level = "fatal" | "error" | "warn" | "info" | "debug" | "trace" | "silent";

class LazyRequestLogger {
  readonly #parent: FastifyBaseLogger;
  readonly #bindings: Bindings;
  readonly #options: ChildLoggerOptions;
  #child: FastifyBaseLogger | undefined;

  constructor(parent: FastifyBaseLogger, bindings: Bindings, options: ChildLoggerOptions) {
    this.#parent = parent;
    this.#bindings = bindings;
    this.#options = options;
  }

  get level(): string {
    return this.#parent.level;
  }

  fatal(...args: LogArgs): void {
    this.#write("fatal", args);
  }

  error(...args: LogArgs): void {
    this.#write("error", args);
  }

  warn(...args: LogArgs): void {
    this.#write("warn", args);
  }

  info(...args: LogArgs): void {
    this.#write("info", args);
  }

  debug(...args: LogArgs): void {
    this.#write("debug", args);
  }

  trace(...args: LogArgs): void {
    this.#write("trace", args);
  }

  silent(...args: LogArgs): void {
    this.#write("silent", args);
  }

  child(bindings: Bindings, options?: ChildLoggerOptions): FastifyBaseLogger {
    return this.#getChild().child(bindings, options);
  }

  #write(level: Level, args: LogArgs): void {
    const child = this.#getChild();
    Reflect.apply(child[level], child, args);
  }

  #getChild(): FastifyBaseLogger {
    this.#child ??= this.#parent.child(this.#bindings, this.#options);
    return this.#child;
  }
}

/** Fastify's `childLoggerFactory`. */
export function createRequestLogger(
  parent: FastifyBaseLogger,
  bindings: Bindings,
  options: ChildLoggerOptions,
): FastifyBaseLogger {
  return new LazyRequestLogger(parent, bindings, options);
}
