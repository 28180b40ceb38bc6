/**
 * The way of one request: a place, an attempt, another one where that failed, and the answer to the client. One class in one
 * file, since each step hangs on what the others have done so far.
 */
import type { IncomingHttpHeaders, ServerResponse } from "node:http";
import type { FastifyReply, FastifyRequest } from "fastify";
import { onShutOut } from "../../../http/access/open-requests.ts";
import { ApiProblem } from "../../../http/problem.ts";
import { toProblem } from "../../../http/error-handlers.ts";
import type { Place } from "../../../common/in-flight.ts";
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
/** The client left; nginx' number for it. */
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
  /** Among the requests that are looked at for their time limits. */
  #watched: Place<Watched> | undefined;
  #left: AbortController | undefined;
  #placing = false;
  #made = 0;
  #retries = 0;
  /** Attempts that failed after a model may have worked on them. */
  #worked = 0;
  /** When the first backend turned out to be busy; the wait for another place counts from then. */
  #busySince: number | undefined;
  #hedge: NodeJS.Timeout | undefined;
  #hedged: PlacedAttempt | undefined;
  #failed: { failure: Failure; backend: Backend } | undefined;
  /** The attempt whose answer the client gets, as it comes. */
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

  /** Aborts when the request is over. Made when somebody asks for it: hardly any request has to wait. */
  get signal(): AbortSignal {
    this.#left ??= new AbortController();
    return this.#left.signal;
  }

  start(): void {
    // It may have left while its key or its quota was looked up.
    if (this.#reply.raw.closed) return;
    this.#watched = this.#parts.watch.add(this);
    this.#reply.raw.on("close", () => {
      this.#clientGone();
    });
    onShutOut(this.#reply, (problem) => {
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
    // The client may have left, or the first of two attempts may have been answered.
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

  /** There is one second try, and servers often die together: it isn't spent before this one has shown that it is there. */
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

  /** Sends embeddings to a second backend too where the first one takes long. */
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

  /** From now on this attempt is the answer. */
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
      // The scheduler leaves it alone until it has room again; meanwhile the request waits as any other does.
      this.#busySince ??= attempt.sentAt - attempt.placement.queueMilliseconds;
      this.waited = performance.now() - this.#busySince;
    } else if (outcome.kind !== "dropped" || this.#parts.fleet.holders(this.model).length > 1) {
      // The only one is asked again: a connection that was kept may end just as it is used.
      this.exclude.add(backend.id);
    }
    if (retry !== undefined && this.#mayRetry(retry)) {
      this.#parts.metrics.retried(retry);
      this.#place();
    } else {
      this.#refuse(finalProblem(failure, backend, this.#worked));
    }
  }

  /** A busy backend has done nothing, so asking again adds no work. */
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

  /** @param whole whether the client has all of the backend's answer */
  #finish(code: number, whole = false): void {
    if (this.#over) return;
    this.#over = true;
    clearTimeout(this.#hedge);
    if (this.#placing) this.#left?.abort();
    const { watch, metrics, fleet } = this.#parts;
    if (this.#watched !== undefined) watch.remove(this.#watched);
    // A model works also for a client who doesn't wait for it.
    const used = code === 200 || (code === clientGone && this.#running.length > 0);
    const tokens = used ? this.#meter.close(whole) : noTokens;
    const { operation, receivedAt } = this.#asked;
    metrics.finished({
      operation,
      // As the cluster spells it, so that clients can't make up series.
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
