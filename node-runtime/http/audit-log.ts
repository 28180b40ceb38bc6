/** The audit log: one line per mutating or rejected request. Frequent requests are aggregated, except for deletions. */
import type { NodeConfig } from "@quorumkit/schema";
import type { FastifyContextConfig, FastifyRequest } from "fastify";
import type { Logger } from "pino";
import { LineFile } from "../common/line-file.ts";
import { describeError } from "../config/file.ts";
import { type AuditRecord, AuditLimiter } from "./audit-limiter.ts";

/** How often the aggregated counts are written. */
const periodMilliseconds = 60_000;

/**
 * Opens the file, or creates it with access for this user only.
 * @throws Error that names the option
 */
function openFile(path: string): LineFile {
  try {
    return new LineFile(path, 0o600);
  } catch (error) {
    throw new Error(`security.audit.file: cannot open ${path}: ${describeError(error)}`, { cause: error });
  }
}

/** After a server error, a deletion may have been applied in full or in part, if the request was admitted. */
function mayHaveDeleted({ method, deletion, holder }: FastifyRequest, status: number): boolean {
  if (status >= 400 && status < 500) return false;
  return deletion !== null || (method === "DELETE" && (status < 400 || holder !== null));
}

interface AuditOutcome {
  /** `ok`, `failed`, or the code of the problem that rejected the request. */
  outcome: string;
  status: number;
  /** The principal's name, if it does not come from the request's credential. */
  holder?: string | null;
}

interface AuditLogOptions {
  nodeId: string;
  settings: () => NodeConfig["security"]["audit"];
  log: Logger;
  /** Milliseconds since the epoch. */
  now: () => number;
}

/** Each category has its own limiter, so that one cannot crowd out the others. */
type AuditCategory = "admin request" | "data request" | "request refused";

export class AuditLog {
  readonly #nodeId: string;
  readonly #settings: AuditLogOptions["settings"];
  readonly #log: Logger;
  readonly #now: () => number;
  /** The path is kept for reopening the file. */
  #file: { lines: LineFile; path: string } | undefined;
  #failing = false;
  readonly #limiters: Readonly<Record<AuditCategory, AuditLimiter>> = {
    "admin request": new AuditLimiter(100),
    "data request": new AuditLimiter(10),
    "request refused": new AuditLimiter(10),
  };
  #period: NodeJS.Timeout | undefined;

  constructor({ nodeId, settings, log, now }: AuditLogOptions) {
    this.#nodeId = nodeId;
    this.#settings = settings;
    this.#log = log;
    this.#now = now;
  }

  /**
   * Opens the file if one is configured.
   * @throws Error that names the option
   */
  open(): void {
    const { enabled, file } = this.#settings();
    if (enabled && file !== undefined) this.#file ??= { lines: openFile(file), path: file };
  }

  /** Reopens the file after log rotation. */
  reopen(): void {
    if (this.#file === undefined) return;
    const { lines, path } = this.#file;
    try {
      this.#file = { lines: openFile(path), path };
      lines.close();
    } catch (error) {
      this.#log.error({ reason: describeError(error) }, "cannot reopen the audit log; still writing to the old file");
    }
  }

  /** Logs a completed request if it is mutating or was rejected, or if the config audits such reads. */
  recordResponse(request: FastifyRequest, route: string, config: FastifyContextConfig, status: number): void {
    const { method, rejectionCode } = request;
    const { access } = config;
    if (rejectionCode === null) {
      if (method === "GET" || method === "HEAD") {
        if (access !== "admin" || !this.#settings().reads) return;
      }
      // A request without a route has changed nothing.
      if (config.audited === false || access === undefined) return;
    }
    if (request.audited) return;
    const category = rejectionCode !== null ? "request refused" : access === "data" ? "data request" : "admin request";
    this.#record(category, request, route, { outcome: rejectionCode ?? (status < 400 ? "ok" : "failed"), status });
  }

  /** Logs a request for a route that identifies the principal itself. */
  write(request: FastifyRequest, outcome: AuditOutcome): void {
    request.audited = true;
    const category = outcome.outcome === "ok" || outcome.outcome === "failed" ? "admin request" : "request refused";
    this.#record(category, request, request.routeOptions.url ?? "", outcome);
  }

  close(): void {
    this.#endPeriod();
    this.#file?.lines.close();
    this.#file = undefined;
  }

  #record(
    category: AuditCategory,
    request: FastifyRequest,
    route: string,
    { outcome, status, holder = request.holder }: AuditOutcome,
  ): void {
    if (!this.#settings().enabled) return;
    const { method } = request;
    const limiter = this.#limiters[category];
    const key = `${holder ?? request.ip} ${method} ${route} ${outcome} ${status}`;
    const isDeletion = category !== "request refused" && mayHaveDeleted(request, status);
    if (!isDeletion && limiter.count(key)) return;
    this.#period ??= setTimeout(() => {
      this.#endPeriod();
    }, periodMilliseconds).unref();
    const { credential, deletion, ip: from } = request;
    const record = { outcome, holder, credential, from, method, path: route, status };
    if (!isDeletion && !limiter.add(key, { ...record, from: holder === null ? from : null })) return;
    const path = request.originalUrl.split("?")[0] ?? "";
    // A higher log level must not hide a deletion.
    const isHidden = isDeletion && !this.#log.isLevelEnabled("info") && this.#log.level !== "silent";
    const log = isHidden ? this.#log.child({}, { level: "info" }) : this.#log;
    this.#append(category, { ...record, path, ...(deletion && { deletion }), request_id: request.id }, log);
  }

  /** Writes the aggregated counts. */
  #endPeriod(): void {
    clearTimeout(this.#period);
    this.#period = undefined;
    for (const [category, limiter] of Object.entries(this.#limiters)) {
      for (const record of limiter.end()) this.#append(category as AuditCategory, record);
    }
  }

  /** Never throws: a full disk must not stop an administrator from freeing space. */
  #append(
    category: AuditCategory,
    record: AuditRecord & ({ request_id: string } | { count: number }),
    log = this.#log,
  ): void {
    if (this.#file === undefined) {
      if (category === "request refused") log.warn({ audit: true, ...record }, category);
      else log.info({ audit: true, ...record }, category);
      return;
    }
    try {
      const time = new Date(this.#now()).toISOString();
      this.#file.lines.append(`${JSON.stringify({ time, node_id: this.#nodeId, ...record, msg: category })}\n`);
      this.#failing = false;
    } catch (error) {
      // Log the error once, not per request. The records fall back to the main log.
      if (!this.#failing) this.#log.error({ reason: describeError(error) }, "cannot write the audit log");
      this.#failing = true;
      log.warn({ audit: true, ...record }, category);
    }
  }
}
