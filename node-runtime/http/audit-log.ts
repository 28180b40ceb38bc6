/** The audit log: one line per mutating or rejected request. Frequent requests are aggregated into one line with a `count`. */
import type { NodeConfig } from "@quorumkit/schema";
import type { FastifyContextConfig, FastifyRequest } from "fastify";
import type { Logger } from "pino";
import { LineFile } from "../common/line-file.ts";
import { describeError } from "../config/file.ts";
import { type AuditRecord, AuditTally } from "./audit-tally.ts";

/** How often the aggregated counts are written. */
const periodMilliseconds = 60_000;

/** Opens the file, or creates it with access for this user only. @throws Error that names the option */
function openFile(path: string): LineFile {
  try {
    return new LineFile(path, 0o600);
  } catch (error) {
    throw new Error(`security.audit.file: ${path} can't be opened: ${describeError(error)}`, { cause: error });
  }
}

interface AuditOutcome {
  /** `ok`, `failed`, or the code of the problem that rejected the request. */
  outcome: string;
  status: number;
  /** The principal's name, if it does not come from the request's credential. */
  holder?: string | null;
}

interface AuditSettings {
  nodeId: string;
  settings: () => NodeConfig["security"]["audit"];
  log: Logger;
  /** Milliseconds since the epoch. */
  now: () => number;
}

/** Each category has its own limiter, so that one cannot crowd out the others. */
type Subject = "admin request" | "data request" | "request refused";

export class AuditLog {
  readonly #nodeId: string;
  readonly #settings: AuditSettings["settings"];
  readonly #log: Logger;
  readonly #now: () => number;
  /** The path is kept for reopening the file. */
  #file: { lines: LineFile; path: string } | undefined;
  #failing = false;
  /** The number of lines that similar requests get per period. */
  readonly #tallies: Readonly<Record<Subject, AuditTally>> = {
    "admin request": new AuditTally(100),
    "data request": new AuditTally(10),
    "request refused": new AuditTally(10),
  };
  #period: NodeJS.Timeout | undefined;

  constructor({ nodeId, settings, log, now }: AuditSettings) {
    this.#nodeId = nodeId;
    this.#settings = settings;
    this.#log = log;
    this.#now = now;
  }

  /** Opens the file if one is configured. @throws Error that names the option */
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
      this.#log.error({ reason: describeError(error) }, "the audit log can't be opened again; the old file is kept");
    }
  }

  /** Logs a completed request if it is mutating or was rejected, or if the config audits such reads. */
  answered(request: FastifyRequest, route: string, config: FastifyContextConfig, status: number): void {
    const { method, refusal } = request;
    const { access } = config;
    if (refusal === null) {
      if (method === "GET" || method === "HEAD") {
        if (access !== "admin" || !this.#settings().reads) return;
      }
      // A request without a route has changed nothing.
      if (config.audited === false || access === undefined) return;
    }
    if (request.audited) return;
    const subject = refusal !== null ? "request refused" : access === "data" ? "data request" : "admin request";
    this.#take(subject, request, route, { outcome: refusal ?? (status < 400 ? "ok" : "failed"), status });
  }

  /** Logs a request for a route that identifies the principal itself. */
  write(request: FastifyRequest, outcome: AuditOutcome): void {
    request.audited = true;
    const subject = outcome.outcome === "ok" || outcome.outcome === "failed" ? "admin request" : "request refused";
    this.#take(subject, request, request.routeOptions.url ?? "", outcome);
  }

  close(): void {
    this.#endPeriod();
    this.#file?.lines.close();
    this.#file = undefined;
  }

  #take(
    subject: Subject,
    request: FastifyRequest,
    route: string,
    { outcome, status, holder = request.holder }: AuditOutcome,
  ): void {
    if (!this.#settings().enabled) return;
    const { method } = request;
    const tally = this.#tallies[subject];
    const key = `${holder ?? request.ip} ${method} ${route} ${outcome} ${status}`;
    if (tally.count(key)) return;
    this.#period ??= setTimeout(() => {
      this.#endPeriod();
    }, periodMilliseconds).unref();
    const { credential, ip: from } = request;
    const record = { outcome, holder, credential, from, method, path: route, status };
    if (!tally.add(key, { ...record, from: holder === null ? from : null })) return;
    this.#append(subject, { ...record, path: request.url.split("?")[0] ?? "", request_id: request.id });
  }

  /** Writes the aggregated counts. */
  #endPeriod(): void {
    clearTimeout(this.#period);
    this.#period = undefined;
    for (const [subject, tally] of Object.entries(this.#tallies)) {
      for (const record of tally.end()) this.#append(subject as Subject, record);
    }
  }

  /** Never throws: a full disk must not stop an administrator from freeing space. */
  #append(subject: Subject, record: AuditRecord & ({ request_id: string } | { count: number })): void {
    if (this.#file === undefined) {
      if (subject === "request refused") this.#log.warn({ audit: true, ...record }, subject);
      else this.#log.info({ audit: true, ...record }, subject);
      return;
    }
    try {
      const time = new Date(this.#now()).toISOString();
      this.#file.lines.append(`${JSON.stringify({ time, node_id: this.#nodeId, ...record, msg: subject })}\n`);
      this.#failing = false;
    } catch (error) {
      // Log the error once, not per request. The records fall back to the main log.
      if (!this.#failing) this.#log.error({ reason: describeError(error) }, "the audit log can't be written");
      this.#failing = true;
      this.#log.warn({ audit: true, ...record }, subject);
    }
  }
}
