/**
 * The life cycle of one request: scheduling, an attempt, retries, and the response to the client. It is one class because
 * each step depends on the state of the others.
 */
import type { IncomingHttpHeaders, ServerResponse } from "node:http";
import type { FastifyReply, FastifyRequest } from "fastify";
import { onTerminate } from "../../../http/access/open-requests.ts";
import { ApiProblem } from "../../../http/problem.ts";
import { toProblem } from "../../../http/error-handlers.ts";
import type { InFlightEntry } from "../../../common/in-flight.ts";
import { placementProblem } from "../api/route-options.ts";
import type { RetryReason } from "../metrics.ts";
import type { Backend, BackendId, Outcome, Placement, PlacementRequest, Priority } from "../types.ts";
import { answerHeaders, beginAnswer } from "./answer.ts";
import { type AnswerListener, knock, PlacedAttempt } from "./attempt.ts";
import type { BackendRequest } from "./backend-client.ts";
import { ErrorDelivery, StreamDelivery, WholeDelivery } from "./delivery.ts";
import { connectionFailure, cutMessage, type Failure, finalProblem, loadHeader } from "./failure.ts";
import type { ModelRequest, RelayParts } from "./request.ts";
import { TokenMeter } from "./tokens.ts";
import type { Watched } from "./watch.ts";

const neutral: Outcome = { kind: "neutral" };
const knockMilliseconds = 5_000;
const noTokens = { input: 0, output: 0 };
/** nginx's status for a client that closed the connection. */
const clientGone = 499;

export class Relay implements PlacementRequest, AnswerListener<PlacedAttempt>, Watched {
  readonly requestId: string;
  readonly model: string;
  readonly loadOptions: string;
  readonly priority: Priority;
  readonly prefix: string | undefined;
  readonly oneBuild: boolean;
  readonly exclude = new Set<BackendId>();
  waited = 0;
  readonly #parts: RelayParts;
  readonly #asked: ModelRequest;
  readonly #outgoing: BackendRequest;
  readonly #reply: FastifyReply;
  readonly #meter: TokenMeter;
  readonly #running: PlacedAttempt[] = [];
  #watched: InFlightEntry<Watched> | undefined;
  #left: AbortController | undefined;
  #placing = false;
  #made = 0;
  #retries = 0;
  /** Failed attempts that a model may have run. */
  #worked = 0;
  /** When a backend first reported busy. The wait for another slot counts from then. */
  #busySince: number | undefined;
  #hedge: NodeJS.Timeout | undefined;
  #hedged: PlacedAttempt | undefined;
  #failed: { failure: Failure; backend: Backend } | undefined;
  /** The attempt whose response is being sent to the client. */
  #chosen: PlacedAttempt | undefined;
  #firstByteAt: number | undefined;
  #overhead: number | undefined;
  #over = false;

  constructor(parts: RelayParts, asked: ModelRequest, request: FastifyRequest, reply: FastifyReply) {
    this.#parts = parts;
    this.#asked = asked;
    this.#reply = reply;
    this.requestId = request.id;
    this.model = asked.model;
    this.loadOptions = asked.loadOptions;
    this.#meter = new TokenMeter(asked, parts.quotas);
    this.oneBuild = asked.operation === "embed";
    this.priority = asked.priority;
    this.prefix = asked.prefix;
    const { path, body, model, loadOptions } = asked;
    const { accept } = request.headers;
    const contentType = "application/json";
    this.#outgoing = { method: "POST", path, contentType, accept, body, requestId: request.id, model, loadOptions };
  }

  /** Aborts when the request ends. Created lazily, because few requests are queued. */
  get signal(): AbortSignal {
    this.#left ??= new AbortController();
    return this.#left.signal;
  }

  start(): void {
    // The client may have disconnected during the key or quota lookup.
    if (this.#reply.raw.closed) return;
    this.#watched = this.#parts.watch.add(this);
    this.#reply.raw.on("close", () => {
      this.#clientGone();
    });
    onTerminate(this.#reply, (problem) => {
      if (!this.#over) this.#abort(problem, neutral);
    });
    this.#place();
  }

  look(now: number): void {
    const { requestTimeout, firstTokenTimeout } = this.#parts.settings();
    if (now - this.#asked.receivedAt > requestTimeout) {
      this.#giveUp(`the answer took longer than inference.request_timeout (${requestTimeout} ms)`, neutral);
      return;
    }
    if (this.#chosen !== undefined && !this.#meter.book()) {
      this.#cancel(neutral);
      this.#chosen.delivery?.cut("the API key has used up its tokens of the day (UTC)");
      this.#finish(this.#chosen.status);
      return;
    }
    const [attempt] = this.#running;
    const waits = this.#asked.stream && this.#chosen === undefined && attempt !== undefined;
    if (!waits || now - attempt.sentAt <= firstTokenTimeout) return;
    const detail =
      `the model server ${attempt.placement.backend.id} didn't begin its answer within inference.first_token_timeout ` +
      `(${firstTokenTimeout} ms); it may still be loading the model`;
    this.#giveUp(detail, { kind: "unreachable" });
  }

  onHead(attempt: PlacedAttempt, status: number, headers: IncomingHttpHeaders): void {
    attempt.status = status;
    const { backend } = attempt.placement;
    const load = headers[loadHeader];
    if (typeof load === "string") this.#parts.onLoad(backend.id, Number(load));
    const begin = (length?: number) => this.#begin(attempt, headers["content-type"], length);
    const parts = { asked: this.#asked, attempt, meter: this.#meter, begin };
    if (status === 200) attempt.delivery = this.#asked.stream ? new StreamDelivery(parts) : new WholeDelivery(parts);
    else attempt.delivery = new ErrorDelivery(parts, status, this.#parts.client.isOfNode(backend, headers));
  }

  onData(attempt: PlacedAttempt, chunk: Buffer): void {
    if (attempt.status === 200) attempt.placement.heard();
    const failure = attempt.delivery?.push(chunk);
    if (failure === undefined) return;
    attempt.cancel();
    this.#fail(attempt, failure);
  }

  onEnd(attempt: PlacedAttempt): void {
    const failure = attempt.delivery?.end();
    if (failure !== undefined) {
      this.#fail(attempt, failure);
      return;
    }
    const first = this.#asked.stream && this.#firstByteAt !== undefined ? this.#firstByteAt - attempt.sentAt : null;
    attempt.release(attempt.status === 200 ? { kind: "answered", firstTokenMilliseconds: first } : neutral);
    this.#finish(attempt.status, true);
  }

  onFailed(attempt: PlacedAttempt, error: Error): void {
    this.#fail(attempt, connectionFailure(error, attempt.sent));
  }

  #place(): void {
    this.#placing = true;
    this.#parts.scheduler.place(this).then(this.#placed, this.#unplaced);
  }

  readonly #placed = (placement: Placement): void => {
    this.#placing = false;
    // The client may have disconnected, or the first of two attempts may have responded.
    if (this.#over || this.#chosen !== undefined) {
      placement.release(neutral);
      return;
    }
    const attempt = new PlacedAttempt(this, placement);
    if (this.#made > 0 && this.#running.length > 0) this.#hedged = attempt;
    this.#running.push(attempt);
    this.#made += 1;
    this.#overhead ??= attempt.sentAt - this.#asked.receivedAt - placement.queueMilliseconds;
    if (this.#worked === 0) this.#parts.client.send(placement.backend, this.#outgoing, attempt);
    else void this.#sendAgain(attempt);
    if (this.#made === 1 && this.#asked.operation === "embed") this.#hedgeLater(attempt);
  };

  /** There is only one such retry, and servers often fail together, so ping the backend before spending it. */
  async #sendAgain(attempt: PlacedAttempt): Promise<void> {
    const { client } = this.#parts;
    const { backend } = attempt.placement;
    try {
      await knock(client, backend, AbortSignal.timeout(knockMilliseconds));
    } catch (error) {
      attempt.fail(error as Error);
    }
    if (!attempt.over) client.send(backend, this.#outgoing, attempt);
  }

  readonly #unplaced = (error: unknown): void => {
    this.#placing = false;
    if (this.#over || this.#running.length > 0) return;
    if (this.#failed === undefined) this.#refuse(placementProblem(error, this.#asked, this.#parts.fleet));
    else this.#refuse(finalProblem(this.#failed.failure, this.#failed.backend, this.#worked));
  };

  /** Also sends an embedding request to a second backend if the first is slow. */
  #hedgeLater(first: PlacedAttempt): void {
    const { enabled, delay } = this.#parts.settings().hedging;
    if (!enabled) return;
    this.#hedge = setTimeout(() => {
      const waits = !this.#over && this.#chosen === undefined && this.#running[0] === first && !this.#placing;
      if (!waits || !this.#parts.scheduler.mayRetry()) return;
      this.exclude.add(first.placement.backend.id);
      this.#place();
    }, delay);
  }

  /** Commits the response to this attempt. */
  #begin(attempt: PlacedAttempt, contentType: string | undefined, length: number | undefined): ServerResponse {
    this.#chosen = attempt;
    this.#firstByteAt = performance.now();
    if (this.#hedged !== undefined) this.#parts.metrics.hedged(this.#hedged === attempt ? "second" : "first");
    this.#cancel(neutral, attempt);
    const { backend, queueMilliseconds } = attempt.placement;
    const origin = { backend, queueMilliseconds, gatewayMilliseconds: this.#overhead ?? 0 };
    const headers = answerHeaders(this.requestId, contentType ?? "application/json", origin);
    return beginAnswer(this.#reply, attempt.status, headers, length);
  }

  #fail(attempt: PlacedAttempt, failure: Failure): void {
    const { backend } = attempt.placement;
    const { outcome, retry, cause } = failure;
    attempt.release(outcome);
    if (outcome.kind !== "busy") {
      const facts = { backend: backend.id, request: this.requestId, model: this.model, cause };
      this.#parts.log.warn(facts, "a request to a model server failed");
    }
    if (attempt === this.#chosen) {
      this.#cut(attempt, cutMessage);
      return;
    }
    this.#running.splice(this.#running.indexOf(attempt), 1);
    this.#failed = { failure, backend };
    if (retry === undefined || outcome.kind === "dropped") this.#worked += 1;
    if (this.#running.length > 0 || this.#placing) return;
    if (retry === "busy") {
      // The scheduler skips the backend until it has capacity again. Until then the request queues like any other.
      this.#busySince ??= attempt.sentAt - attempt.placement.queueMilliseconds;
      this.waited = performance.now() - this.#busySince;
    } else if (outcome.kind !== "dropped" || this.#parts.fleet.holders(this.model).length > 1) {
      // The only holder is not excluded, because a keep-alive connection may close just as it is reused.
      this.exclude.add(backend.id);
    }
    if (retry !== undefined && this.#mayRetry(retry)) {
      this.#parts.metrics.retried(retry);
      this.#place();
    } else {
      this.#refuse(finalProblem(failure, backend, this.#worked));
    }
  }

  /** A busy backend has done no work, so a retry after that adds no load. */
  #mayRetry(reason: RetryReason): boolean {
    const { queue, retries } = this.#parts.settings();
    if (reason === "busy") return this.waited < queue.timeout;
    if (this.#worked > 1 || this.#retries >= retries.attempts) return false;
    this.#retries += 1;
    return this.#parts.scheduler.mayRetry();
  }

  #cancel(outcome: Outcome, except?: PlacedAttempt): void {
    for (const attempt of this.#running) {
      if (attempt === except) continue;
      attempt.cancel();
      attempt.release(outcome);
    }
  }

  #giveUp(detail: string, outcome: Outcome): void {
    this.#abort(new ApiProblem("deadline-exceeded", detail), outcome);
  }

  #abort(problem: ApiProblem, outcome: Outcome): void {
    this.#cancel(outcome);
    if (this.#chosen === undefined) this.#refuse(problem);
    else this.#cut(this.#chosen, problem.message);
  }

  #cut(attempt: PlacedAttempt, message: string): void {
    this.#parts.metrics.cut(attempt.placement.backend.nodeId);
    attempt.delivery?.cut(message);
    this.#finish(attempt.status);
  }

  #refuse(error: unknown): void {
    this.#finish(toProblem(error).statusCode);
    this.#reply.send(error);
  }

  #clientGone(): void {
    if (this.#over) return;
    this.#finish(clientGone);
    this.#cancel(neutral);
  }

  /** @param whole whether the client received the backend's complete response */
  #finish(code: number, whole = false): void {
    if (this.#over) return;
    this.#over = true;
    clearTimeout(this.#hedge);
    if (this.#placing) this.#left?.abort();
    const { watch, metrics, fleet } = this.#parts;
    if (this.#watched !== undefined) watch.remove(this.#watched);
    // A model also consumes tokens for a client that disconnected.
    const used = code === 200 || (code === clientGone && this.#running.length > 0);
    const tokens = used ? this.#meter.close(whole) : noTokens;
    const { operation, receivedAt } = this.#asked;
    metrics.finished({
      operation,
      // Use the cluster's spelling, so that clients cannot create arbitrary series.
      model: fleet.served(this.model)?.name ?? "(unknown)",
      code,
      node: this.#chosen?.placement.backend.nodeId ?? "",
      milliseconds: performance.now() - receivedAt,
      firstTokenMilliseconds: this.#firstByteAt === undefined ? null : this.#firstByteAt - receivedAt,
      inputTokens: tokens.input,
      outputTokens: tokens.output,
      overheadMilliseconds: this.#overhead ?? null,
    });
  }
}
