/**
 * The life cycle of one request: scheduling, an attempt, retries, and the response to the client. It is one class because
 * each step depends on the state of the others.
 */
import type { IncomingHttpHeaders, ServerResponse } from "node:http";
import type { FastifyReply, FastifyRequest } from "fastify";
import { onTerminate } from "../../../http/access/open-requests.ts";
import { quotaExceeded } from "../../../http/access/quotas.ts";
import { ApiProblem } from "../../../http/problem.ts";
import { toProblem } from "../../../http/error-handlers.ts";
import type { InFlightEntry } from "../../../common/in-flight.ts";
import { placementProblem } from "../api/route-options.ts";
import type { RetryReason } from "../metrics.ts";
import { type AliasModel, chooseAliasModel, toAliasModel } from "../scheduling/alias-choice.ts";
import { NoBackendError } from "../scheduling/errors.ts";
import type { Backend, BackendId, Outcome, Placement, PlacementRequest, Priority } from "../types.ts";
import { responseHeaders, beginResponse } from "./response.ts";
import { type ResponseListener, pingBackend, PlacedAttempt } from "./attempt.ts";
import { BackendRejection } from "./backend-errors.ts";
import { ErrorDelivery, StreamDelivery, BufferedDelivery } from "./delivery.ts";
import {
  coldStartFailure,
  connectionFailure,
  interruptedMessage,
  type Failure,
  finalProblem,
  loadHeader,
} from "./failure.ts";
import type { ModelRequest, RelayDeps } from "./request.ts";
import { TokenMeter } from "./tokens.ts";
import type { TimedRequest } from "./timeout-sweeper.ts";

const neutral: Outcome = { kind: "neutral" };
const pingTimeoutMilliseconds = 5_000;
const noTokens = { input: 0, output: 0 };
/** nginx's status for a client that closed the connection. */
const clientClosedStatus = 499;

export class Relay implements PlacementRequest, ResponseListener<PlacedAttempt>, TimedRequest {
  readonly requestId: string;
  model: string;
  readonly loadOptions: string;
  readonly priority: Priority;
  readonly prefix: string | undefined;
  readonly oneBuild: boolean;
  readonly ollamaOnly: boolean;
  exclude = new Set<BackendId>();
  waited = 0;
  readonly #deps: RelayDeps;
  readonly #request: ModelRequest;
  readonly #accept: string | undefined;
  readonly #reply: FastifyReply;
  readonly #meter: TokenMeter;
  readonly #running: PlacedAttempt[] = [];
  readonly #aliasModels: readonly AliasModel[] | undefined;
  #aliasModel: AliasModel | undefined;
  #sweeperEntry: InFlightEntry<TimedRequest> | undefined;
  #abortController: AbortController | undefined;
  #scheduling = false;
  #attempts = 0;
  #retries = 0;
  /** Failed attempts that a model may have run. */
  #executions = 0;
  /** When a backend first reported busy. The wait for another slot counts from then. */
  #busySince: number | undefined;
  #hedge: NodeJS.Timeout | undefined;
  #hedged: PlacedAttempt | undefined;
  #lastFailure: { failure: Failure; backend: Backend } | undefined;
  /** The attempt whose response is being sent to the client. */
  #chosen: PlacedAttempt | undefined;
  #firstByteAt: number | undefined;
  /** When a backend got the request, or last sent part of a stream; undefined if no backend has worked on it. */
  #workingSince: number | undefined;
  /** When the last heartbeat was sent. The first one starts the response, but leaves the choice of attempt open. */
  #heartbeatAt: number | undefined;
  #overhead: number | undefined;
  #finished = false;

  constructor(deps: RelayDeps, modelRequest: ModelRequest, request: FastifyRequest, reply: FastifyReply) {
    this.#deps = deps;
    this.#request = modelRequest;
    this.#reply = reply;
    this.requestId = request.id;
    this.model = modelRequest.model;
    this.#aliasModels = modelRequest.aliasModels?.map(toAliasModel);
    this.loadOptions = modelRequest.loadOptions;
    this.#meter = new TokenMeter(modelRequest, deps.quotas);
    this.oneBuild = modelRequest.operation === "embed";
    this.ollamaOnly = !modelRequest.path.startsWith("/v1/");
    this.priority = modelRequest.priority;
    this.prefix = modelRequest.prefix;
    this.#accept = request.headers.accept;
  }

  /** Aborts when the request ends. Created lazily, because few requests are queued. */
  get signal(): AbortSignal {
    this.#abortController ??= new AbortController();
    return this.#abortController.signal;
  }

  start(): void {
    // The client may have disconnected during the key or quota lookup.
    if (this.#reply.raw.closed) return;
    this.#sweeperEntry = this.#deps.sweeper.add(this);
    this.#reply.raw.on("close", () => {
      this.#onClientClose();
    });
    onTerminate(this.#reply, (problem) => {
      if (!this.#finished) this.#abort(problem, neutral);
    });
    this.#schedule();
  }

  checkTimeouts(now: number): void {
    const { requestTimeout, firstTokenTimeout } = this.#deps.settings();
    if (now - this.#request.receivedAt > requestTimeout) {
      this.#timeOut(`the response took longer than inference.request_timeout (${requestTimeout} ms)`, neutral);
      return;
    }
    if (this.#chosen !== undefined && !this.#meter.charge()) {
      this.#cancel(neutral);
      this.#chosen.delivery?.interrupt(
        new ApiProblem("quota-exceeded", "the API key has exhausted its daily token quota (UTC)"),
      );
      this.#finish(this.#chosen.status);
      return;
    }
    this.#sendHeartbeat(now);
    const [attempt] = this.#running;
    const waiting = this.#request.stream && this.#chosen === undefined && attempt !== undefined;
    if (!waiting || now - attempt.sentAt <= firstTokenTimeout) return;
    const detail =
      `the model server ${attempt.placement.backend.id} did not start responding within inference.first_token_timeout ` +
      `(${firstTokenTimeout} ms); it may still be loading the model`;
    this.#timeOut(detail, { kind: "unreachable" });
  }

  /** Keeps proxies from closing a silent event stream. Time in the queue does not count, so that a 503 keeps its status. */
  #sendHeartbeat(now: number): void {
    const { stream, style } = this.#request;
    const interval = this.#deps.settings().streamHeartbeat;
    if (!stream || style.framing !== "events" || interval === 0) return;
    const attempt = this.#chosen ?? this.#running[0];
    const silentSince = Math.max(this.#heartbeatAt ?? attempt?.sentAt ?? now, attempt?.delivery?.lastWriteAt ?? 0);
    if (now - silentSince < interval) return;
    const { raw } = this.#reply;
    if (!raw.headersSent && attempt !== undefined) this.#writeHead(attempt, 200, "text/event-stream");
    this.#heartbeatAt = now;
    raw.write(": keep-alive\n\n");
  }

  onHead(attempt: PlacedAttempt, status: number, headers: IncomingHttpHeaders): void {
    attempt.status = status;
    const { backend } = attempt.placement;
    const load = headers[loadHeader];
    if (typeof load === "string") this.#deps.onLoad(backend.id, Number(load));
    const begin = (length?: number) => this.#begin(attempt, headers["content-type"], length);
    const modelRequest = this.#request;
    const hasHeartbeat = () => this.#heartbeatAt !== undefined;
    const context = { modelRequest, attempt, meter: this.#meter, begin, hasHeartbeat };
    if (status !== 200)
      attempt.delivery = new ErrorDelivery(context, status, this.#deps.client.isFromNode(backend, headers));
    else if (modelRequest.stream) attempt.delivery = new StreamDelivery(context, modelRequest.hidesUsage(backend));
    else attempt.delivery = new BufferedDelivery(context);
  }

  onData(attempt: PlacedAttempt, chunk: Buffer): void {
    if (attempt.status === 200) {
      attempt.placement.recordChunk();
      if (this.#request.stream) this.#workingSince = performance.now();
    }
    const failure = attempt.delivery?.push(chunk);
    if (failure === undefined) return;
    attempt.cancel();
    this.#fail(attempt, failure);
  }

  onEnd(attempt: PlacedAttempt): void {
    const failure = attempt.delivery?.end();
    if (failure !== undefined) {
      this.#fail(attempt, attempt.placement.coldStart ? coldStartFailure(failure) : failure);
      return;
    }
    // The backend rejected the request without running it.
    if (attempt.status !== 200) this.#workingSince = undefined;
    const first = this.#request.stream && this.#firstByteAt !== undefined ? this.#firstByteAt - attempt.sentAt : null;
    attempt.release(attempt.status === 200 ? { kind: "succeeded", firstTokenMilliseconds: first } : neutral);
    this.#finish(attempt.status, true);
    // A backend may reject a request before it has read the body.
    if (attempt.status === 200 && this.#attempts === 1) this.#request.recycleBody();
  }

  onFailed(attempt: PlacedAttempt, error: Error): void {
    this.#fail(attempt, connectionFailure(error, attempt.sent));
  }

  /** @returns whether it switched to a different model of the alias */
  #chooseModel(): boolean {
    const chosen = this.#aliasModels && chooseAliasModel(this.#deps.scheduler, this.#aliasModels, this);
    if (chosen === undefined || chosen === this.#aliasModel) return false;
    this.#aliasModel = chosen;
    this.model = chosen.model;
    this.exclude = chosen.exclude;
    return true;
  }

  #schedule(): void {
    this.#chooseModel();
    this.#scheduling = true;
    this.#deps.scheduler.schedule(this).then(this.#onScheduled, this.#onPlacementFailed);
  }

  readonly #onScheduled = (placement: Placement): void => {
    this.#scheduling = false;
    // The client may have disconnected, or the first of two attempts may have responded.
    if (this.#finished || this.#chosen !== undefined) {
      placement.release(neutral);
      return;
    }
    // Otherwise a client could queue many requests while its last tokens remain.
    const { quota } = this.#request;
    if (
      quota !== undefined &&
      placement.queueMilliseconds > 0 &&
      this.#running.length === 0 &&
      !this.#meter.hasLeft()
    ) {
      placement.release(neutral);
      this.#reject(quotaExceeded(quota, this.#deps.quotas.resetsAt(), this.#deps.now()));
      return;
    }
    const attempt = new PlacedAttempt(this, placement);
    if (this.#attempts > 0 && this.#running.length > 0) this.#hedged = attempt;
    this.#running.push(attempt);
    this.#attempts += 1;
    this.#overhead ??= attempt.sentAt - this.#request.receivedAt - placement.queueMilliseconds;
    if (this.#executions === 0) this.#send(attempt);
    else void this.#resend(attempt);
    if (this.#attempts === 1 && this.#request.operation === "embed") this.#scheduleHedge(attempt);
  };

  #send(attempt: PlacedAttempt): void {
    const { backend } = attempt.placement;
    const { path, contentType, bodyFor, loadOptions } = this.#request;
    const { requestId, model } = this;
    const caller = this.#reply.request;
    const body = bodyFor(backend, this.#aliasModel?.name);
    this.#workingSince ??= attempt.sentAt;
    this.#deps.client.send(
      backend,
      { method: "POST", path, contentType, accept: this.#accept, body, requestId, model, loadOptions, caller },
      attempt,
    );
  }

  /** There is only one such retry, and servers often fail together, so ping the backend before spending it. */
  async #resend(attempt: PlacedAttempt): Promise<void> {
    const { client } = this.#deps;
    const { backend } = attempt.placement;
    try {
      await pingBackend(client, backend, AbortSignal.timeout(pingTimeoutMilliseconds));
    } catch (error) {
      attempt.fail(error as Error);
    }
    if (!attempt.finished) this.#send(attempt);
  }

  readonly #onPlacementFailed = (error: unknown): void => {
    this.#scheduling = false;
    if (this.#finished || this.#running.length > 0) return;
    const { fleet } = this.#deps;
    const last = this.#lastFailure;
    // A backend that is only down or full may have the route that another one lacks.
    const isTemporary =
      last?.failure.lacksRoute === true && fleet.holders(this.model).some(({ id }) => !this.exclude.has(id));
    // The backends of the model may have failed while the request was queued.
    if (error instanceof NoBackendError && this.#chooseModel()) this.#schedule();
    else if (last === undefined || isTemporary)
      this.#reject(placementProblem(error, { model: this.model, mayUse: this.#request.mayUse }, fleet));
    else this.#reject(finalProblem(last.failure, last.backend, this.#executions));
  };

  /** Also sends an embedding request to a second backend if the first is slow. */
  #scheduleHedge(first: PlacedAttempt): void {
    const { enabled, delay } = this.#deps.settings().hedging;
    if (!enabled) return;
    this.#hedge = setTimeout(() => {
      const waiting = !this.#finished && this.#chosen === undefined && this.#running[0] === first && !this.#scheduling;
      if (!waiting || !this.#deps.scheduler.tryAcquireRetry()) return;
      this.exclude.add(first.placement.backend.id);
      this.#schedule();
    }, delay);
  }

  /** Commits the response to this attempt. */
  #begin(attempt: PlacedAttempt, contentType: string | undefined, length: number | undefined): ServerResponse {
    this.#chosen = attempt;
    this.#firstByteAt = performance.now();
    if (this.#hedged !== undefined) this.#deps.metrics.hedged(this.#hedged === attempt ? "second" : "first");
    this.#cancel(neutral, attempt);
    if (this.#heartbeatAt !== undefined) return this.#reply.raw;
    return this.#writeHead(attempt, attempt.status, contentType ?? "application/json", length);
  }

  #writeHead({ placement }: PlacedAttempt, status: number, contentType: string, length?: number): ServerResponse {
    const { backend, queueMilliseconds } = placement;
    const origin = { backend, queueMilliseconds, gatewayMilliseconds: this.#overhead ?? 0 };
    return beginResponse(this.#reply, status, responseHeaders(this.requestId, contentType, origin), length);
  }

  #fail(attempt: PlacedAttempt, failure: Failure): void {
    const { backend } = attempt.placement;
    const { outcome, retry, cause } = failure;
    attempt.release(outcome);
    if (outcome.kind !== "busy" && failure.lacksRoute !== true) {
      const logFields = { backend: backend.id, request: this.requestId, model: this.model, cause };
      this.#deps.log.warn(logFields, "a request to a model server failed");
    }
    if (attempt === this.#chosen) {
      const { problem } = failure;
      this.#interrupt(
        attempt,
        problem instanceof BackendRejection ? problem : (problem?.message ?? interruptedMessage),
      );
      return;
    }
    this.#running.splice(this.#running.indexOf(attempt), 1);
    if (failure.lacksRoute !== true || this.#lastFailure === undefined) this.#lastFailure = { failure, backend };
    const mayHaveRun = retry === undefined || failure.mayHaveRun === true;
    if (mayHaveRun || outcome.kind === "dropped") this.#executions += 1;
    // A client pays for a failure that its request may have caused, but not for a rejection or for a backend's own fault.
    if (this.#running.length === 0 && (!mayHaveRun || failure.problem !== undefined)) this.#workingSince = undefined;
    if (this.#running.length > 0 || this.#scheduling) return;
    if (retry === "busy") {
      // The scheduler skips the backend until it has capacity again. Until then the request queues like any other.
      this.#busySince ??= attempt.sentAt - attempt.placement.queueMilliseconds;
      this.waited = performance.now() - this.#busySince;
    } else if (outcome.kind !== "dropped" || this.#deps.fleet.holders(this.model).length > 1) {
      // The only holder is not excluded, because a keep-alive connection may close just as it is reused.
      this.exclude.add(backend.id);
    }
    // Looking for a backend that has the route runs no model, so it takes nothing from the retry budget.
    if (failure.lacksRoute === true) {
      this.#schedule();
    } else if (retry !== undefined && this.#shouldRetry(retry)) {
      this.#deps.metrics.retried(retry);
      this.#schedule();
    } else {
      this.#reject(finalProblem(failure, backend, this.#executions));
    }
  }

  /** A busy backend has done no work, so a retry after that adds no load. */
  #shouldRetry(reason: RetryReason): boolean {
    const { queue, retries } = this.#deps.settings();
    if (reason === "busy") return this.waited < queue.timeout;
    if (this.#executions > 1 || this.#retries >= retries.attempts) return false;
    this.#retries += 1;
    return this.#deps.scheduler.tryAcquireRetry();
  }

  #cancel(outcome: Outcome, except?: PlacedAttempt): void {
    for (const attempt of this.#running) {
      if (attempt === except) continue;
      attempt.cancel();
      attempt.release(outcome);
    }
  }

  #timeOut(detail: string, outcome: Outcome): void {
    this.#abort(new ApiProblem("deadline-exceeded", detail), outcome);
  }

  #abort(problem: ApiProblem, outcome: Outcome): void {
    this.#cancel(outcome);
    if (this.#chosen === undefined) this.#reject(problem);
    else this.#interrupt(this.#chosen, problem.message);
  }

  /** @param error a message, unless the request is at fault */
  #interrupt(attempt: PlacedAttempt, error: BackendRejection | string): void {
    if (typeof error === "string") this.#deps.metrics.interrupted(attempt.placement.backend.nodeId);
    attempt.delivery?.interrupt(error);
    this.#finish(attempt.status);
  }

  #reject(error: unknown): void {
    const problem = toProblem(error);
    this.#finish(problem.statusCode);
    if (this.#heartbeatAt === undefined) {
      this.#reply.send(error);
      return;
    }
    // The client already has status 200, but the availability SLO must count the failure.
    this.#reply.raw.statusCode = problem.statusCode;
    this.#reply.raw.end(this.#request.style.errorRecord(problem));
  }

  #onClientClose(): void {
    if (this.#finished) return;
    this.#finish(clientClosedStatus);
    this.#cancel(neutral);
  }

  /** @param complete whether the client received the backend's complete response */
  #finish(code: number, complete = false): void {
    if (this.#finished) return;
    this.#finished = true;
    clearTimeout(this.#hedge);
    if (this.#scheduling) this.#abortController?.abort();
    const { sweeper, metrics, fleet } = this.#deps;
    if (this.#sweeperEntry !== undefined) sweeper.remove(this.#sweeperEntry);
    const finishedAt = performance.now();
    const since = this.#workingSince;
    const tokens = since === undefined ? noTokens : this.#meter.close(complete, finishedAt - since);
    const { credential, holder } = this.#reply.request;
    if (since !== undefined && credential === "api-key" && holder !== null)
      this.#deps.usage.record(holder, tokens.input, tokens.output);
    const { operation, receivedAt } = this.#request;
    metrics.finished({
      operation,
      // Use the cluster's spelling, so that clients cannot create arbitrary series.
      model: fleet.served(this.model)?.name ?? "(unknown)",
      code,
      node: this.#chosen?.placement.backend.nodeId ?? "",
      milliseconds: finishedAt - receivedAt,
      firstTokenMilliseconds: this.#firstByteAt === undefined ? null : this.#firstByteAt - receivedAt,
      inputTokens: tokens.input,
      outputTokens: tokens.output,
      overheadMilliseconds: this.#overhead ?? null,
    });
  }
}
