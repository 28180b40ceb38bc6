/** Sends requests to other nodes through the worker, and gives theirs to this node's API. */
import { Readable } from "node:stream";
import { MessageChannel } from "node:worker_threads";
import type { FastifyInstance, InjectOptions } from "fastify";
import { Breakers } from "../cluster/breakers.ts";
import { accessOf } from "../http/access/guard.ts";
import { ApiProblem } from "../http/problem.ts";
import { P2pError } from "./errors.ts";
import {
  answerHeaders,
  forwardableHeaders,
  forwardedHeader,
  refusalOf,
  timeLimitMilliseconds,
} from "./forwarding-rules.ts";
import type { ForwardAnswerHead, ForwardHead } from "./protocol.ts";
import { type Calls, receiveThrough, sendThrough } from "./thread-pipe.ts";
import type { ForwardedAnswer, ForwardRequest } from "./view.ts";

const forwardMilliseconds = 60_000;

interface ForwarderOptions {
  calls: Calls;
  /** Further headers that carry credentials, lower case. */
  keyHeaders: () => readonly string[];
  /** Whether circuit breakers are on; asked at each request. */
  breakersEnabled: () => boolean;
}

export class Forwarder {
  readonly #options: ForwarderOptions;
  readonly breakers: Breakers;

  constructor(options: ForwarderOptions) {
    this.#options = options;
    this.breakers = new Breakers({
      way: "p2p",
      isFailure: (error) =>
        error instanceof P2pError && (error.code === "peer-unreachable" || error.code === "deadline-exceeded"),
      refusal: (nodeId, cause) => {
        const message = `${nodeId} failed several times in a row; requests go to it again in a while`;
        return new P2pError("peer-unreachable", message, cause);
      },
      enabled: options.breakersEnabled,
    });
  }

  /**
   * A request that may be sent again fails at once while its node is left alone; any other one is tried in any case.
   * @throws P2pError
   */
  async forward(nodeId: string, request: ForwardRequest): Promise<ForwardedAnswer> {
    const { method, path, headers } = request;
    // Before headers are left out, so that a request which came from a peer is seen to be one.
    const refusal = refusalOf({ method, path, headers });
    if (refusal !== undefined) throw new P2pError("forward-refused", refusal);
    if (method !== "GET" && method !== "HEAD") return this.#send(nodeId, request);
    return this.breakers.run(nodeId, () => this.#send(nodeId, request));
  }

  async #send(nodeId: string, request: ForwardRequest): Promise<ForwardedAnswer> {
    const { method, path, headers, clientAddress, body, timeLimit = forwardMilliseconds, signal } = request;
    const { calls, keyHeaders } = this.#options;
    const head: ForwardHead = {
      method,
      path,
      headers: forwardableHeaders(headers, keyHeaders()),
      clientAddress,
      timeLimit: Math.min(timeLimit, timeLimitMilliseconds),
    };
    const upstream = new MessageChannel();
    const downstream = new MessageChannel();
    const transfer = [upstream.port2, downstream.port2];
    const argument = { nodeId, head, requestBody: upstream.port2, answerBody: downstream.port2 };
    sendThrough(upstream.port1, body ?? noBody()).catch(() => {
      // The peer answered before it had the whole body, or the client went away; either shows in the answer.
    });
    try {
      const answer = await calls.call("forward", argument, { signal, transfer });
      return { ...answer, body: receiveThrough(downstream.port1) };
    } catch (error) {
      upstream.port1.close();
      downstream.port1.close();
      throw error;
    }
  }
}

// eslint-disable-next-line @typescript-eslint/require-await -- a body without bytes has nothing to wait for
async function* noBody(): AsyncGenerator<Uint8Array, void, undefined> {
  yield* [];
}

// Hands forwarded requests to this node's own API: the same routes, credentials and limits as from a socket, no more.

/** An answer of the API. */
interface LocalAnswer extends ForwardAnswerHead {
  body: AsyncIterable<Uint8Array>;
}

/** Gives a request to the API of this node. */
export type LocalDispatch = (
  head: ForwardHead,
  from: string,
  body: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
) => Promise<LocalAnswer>;

const guarded = Symbol("closes the admin routes to forwarded requests");

/**
 * Closes the admin routes to forwarded requests, whatever credential they carry: who administers a node calls it itself.
 * To be called before the routes are added.
 */
export function registerForwardGuard(app: FastifyInstance): void {
  app.decorate(guarded, true);
  app.addHook("onRequest", (request, _reply, done) => {
    const route = request.headers[forwardedHeader] === undefined ? undefined : request.routeOptions;
    if (route?.url !== undefined && accessOf(route.url, route.config.access) === "admin") {
      done(new ApiProblem("forbidden", "admin requests are not forwarded; send this to the node itself"));
    } else {
      done();
    }
  });
}

/**
 * Dispatches into the app without a socket.
 * @param app the app of the API; undefined before it listens
 * @param keyHeaders further headers that carry credentials, lower case
 */
export function dispatchInto(
  app: () => FastifyInstance | undefined,
  keyHeaders: () => readonly string[],
): LocalDispatch {
  return async (head, from, body, signal) => {
    const api = app();
    if (api === undefined) throw new Error("the API of this node is not up yet");
    if (!api.hasDecorator(guarded)) throw new Error("the API of this node does not tell forwarded requests apart");
    const headers: Record<string, string> = {
      ...forwardableHeaders(head.headers, keyHeaders()),
      [forwardedHeader]: from,
    };
    const hasBody = head.method !== "GET" && head.method !== "HEAD";
    const options: InjectOptions = {
      method: head.method,
      url: head.path,
      headers:
        hasBody && headers["content-length"] === undefined ? { ...headers, "transfer-encoding": "chunked" } : headers,
      // Networks and limits by address are of the client, not of this machine.
      remoteAddress: head.clientAddress,
      ...(hasBody ? { payload: Readable.from(body, { objectMode: false }) } : {}),
      payloadAsStream: true,
      signal,
    };
    const response = await api.inject(options);
    return { status: response.statusCode, headers: answerHeaders(response.headers), body: response.stream() };
  };
}
