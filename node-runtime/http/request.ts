/** What routes say of themselves, and what a route learns of its request. */
import { randomUUID } from "node:crypto";
import type { IncomingMessage } from "node:http";
import type { FastifyBaseLogger } from "fastify";
import type { Bindings, ChildLoggerOptions } from "pino";
import type { HolderLimits } from "./access/holder-limits.ts";
import type { CredentialKind, QuotaKind } from "./access/keyring.ts";
import type { Access } from "./access/permissions.ts";

declare module "fastify" {
  interface FastifyContextConfig {
    /** What a caller needs; `data` where nothing is said. */
    access?: Access;
    /** An answer without an end: not timed, not waited for. */
    stream?: boolean;
    /** An answer that may wait for something to happen; how long it took says nothing about the node. */
    waits?: boolean;
    /** Whether a request that waits is answered at once when its holder is shut out; settled at the entrance. */
    endsWithHolder?: boolean;
    /** An answer that takes as long as it takes: api.request_timeout doesn't hold, and its length says nothing about the node. */
    untimed?: boolean;
    /** False for a route that nodes call all the time: only refusals are written down. */
    audited?: boolean;
    /** Answered also before the node is ready, and while it drains or is overloaded. */
    always?: boolean;
    /** A question to which 503 means no: that is no failure of the node. */
    saysNo?: boolean;
    /** A route of a workload that a standby answers too. */
    anyRegion?: boolean;
    /** The permission that is needed, where access and method don't say it: `search:execute`. */
    permission?: string;
    /** The route applies its own rules to the Origin header, instead of the node's. */
    checksOrigin?: true;
    /** What the request uses up of its key's daily quota: one of these. It is given back where the request fails. */
    quota?: QuotaKind;
    /** Whether a request signed with the join token is let in as if it had every permission. */
    peers?: boolean;
    /** Whether that signature leaves the body out, which is streamed on and has its digest in the path. */
    unsignedBody?: boolean;
    /** Without the headers for browsers: only programs read these answers, and many of them. */
    bare?: boolean;
    /** Members of the body that the route gets as the JSON text that came. */
    keepsText?: readonly string[];
  }
  interface FastifyRequest {
    /** Name of the credential that opened the route; null where none was needed. */
    holder: string | null;
    /** Kind of that credential. */
    credential: CredentialKind | null;
    /** Code of the problem that it was refused with; null where it was not. */
    refusal: string | null;
    /** Whether the audit log has it already. */
    audited: boolean;
    /** What that credential may ask of models; null where none was needed. */
    holderLimits: HolderLimits | null;
  }
}

// The id of a request: the caller's, if it is sane, so that logs of several services can be joined; else a new one.

/** Header of requests and answers. */
export const requestIdHeader = "x-request-id";

const sane = /^[A-Za-z0-9][A-Za-z0-9._:@/+=-]{0,127}$/;

/** What goes into the logs and back to the caller. */
export function requestIdOf(request: Pick<IncomingMessage, "headers">): string {
  const given = request.headers[requestIdHeader];
  return typeof given === "string" && sane.test(given) ? given : randomUUID();
}

// The log of a request: lines carry its id. Hardly any request writes a line, and a child of pino costs each of them more
// than looking its key up, so the child is made with the first line.

type Line = [first: unknown, ...rest: unknown[]];
type Level = "fatal" | "error" | "warn" | "info" | "debug" | "trace" | "silent";

class RequestLog {
  readonly #parent: FastifyBaseLogger;
  readonly #bindings: Bindings;
  readonly #options: ChildLoggerOptions;
  #own: FastifyBaseLogger | undefined;

  constructor(parent: FastifyBaseLogger, bindings: Bindings, options: ChildLoggerOptions) {
    this.#parent = parent;
    this.#bindings = bindings;
    this.#options = options;
  }

  get level(): string {
    return this.#parent.level;
  }

  fatal(...line: Line): void {
    this.#write("fatal", line);
  }

  error(...line: Line): void {
    this.#write("error", line);
  }

  warn(...line: Line): void {
    this.#write("warn", line);
  }

  info(...line: Line): void {
    this.#write("info", line);
  }

  debug(...line: Line): void {
    this.#write("debug", line);
  }

  trace(...line: Line): void {
    this.#write("trace", line);
  }

  silent(...line: Line): void {
    this.#write("silent", line);
  }

  child(bindings: Bindings, options?: ChildLoggerOptions): FastifyBaseLogger {
    return this.#made().child(bindings, options);
  }

  #write(level: Level, line: Line): void {
    const own = this.#made();
    Reflect.apply(own[level], own, line);
  }

  #made(): FastifyBaseLogger {
    this.#own ??= this.#parent.child(this.#bindings, this.#options);
    return this.#own;
  }
}

/** For fastify's `childLoggerFactory`. */
export function requestLog(
  parent: FastifyBaseLogger,
  bindings: Bindings,
  options: ChildLoggerOptions,
): FastifyBaseLogger {
  return new RequestLog(parent, bindings, options);
}
