/** Records a request to a backend as a span that lasts until the end of the response. */
import type { IncomingHttpHeaders } from "node:http";
import type { Dispatcher } from "undici";
import { errorAttributes, runInSpan, type Span, type SpanStart, statusAttributes } from "../../../common/spans.ts";

type Controller = Dispatcher.DispatchController;

/** Undici calls a handler in the context of the connection, so this one restores the span of the client's request. */
export class TracedAttempt implements Dispatcher.DispatchHandler {
  readonly span: Span;
  readonly #parent: Span;
  readonly #attempt: Dispatcher.DispatchHandler;
  #status: number | undefined;

  constructor(attempt: Dispatcher.DispatchHandler, parent: Span, start: SpanStart) {
    this.span = parent.startChild(start);
    this.#parent = parent;
    this.#attempt = attempt;
  }

  onRequestStart(controller: Controller, context: unknown): void {
    this.#attempt.onRequestStart?.(controller, context);
  }

  onResponseStart(controller: Controller, status: number, headers: IncomingHttpHeaders): void {
    this.#status = status;
    runInSpan(this.#parent, () => this.#attempt.onResponseStart?.(controller, status, headers));
  }

  onResponseData(controller: Controller, chunk: Buffer): void {
    runInSpan(this.#parent, () => this.#attempt.onResponseData?.(controller, chunk));
  }

  onResponseEnd(controller: Controller, trailers: IncomingHttpHeaders): void {
    this.span.end(this.#status === undefined ? {} : statusAttributes(this.#status));
    runInSpan(this.#parent, () => this.#attempt.onResponseEnd?.(controller, trailers));
  }

  onResponseError(controller: Controller, error: Error): void {
    this.span.end({ "http.response.status_code": this.#status, ...errorAttributes(error) });
    runInSpan(this.#parent, () => this.#attempt.onResponseError?.(controller, error));
  }
}
