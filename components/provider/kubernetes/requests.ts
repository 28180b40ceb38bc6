/** Requests to the Kubernetes API. */
import type { RequestOptions } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import { type HttpResponse, send } from "@quorumkit/schema/internal/node-api/transport.ts";
import type { KubeConfig } from "@kubernetes/client-node";
import * as z from "zod";
import { mapAt, shellQuote } from "@quorumkit/schema";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";

/** Requests by API path. objects.ts parses the objects. */
export interface KubernetesRequests {
  /** Returns undefined if the object does not exist. */
  get: (path: string, signal?: AbortSignal) => Promise<unknown>;
  /** Returns only the names of the objects in a list; empty if the list does not exist. */
  names: (path: string, signal?: AbortSignal) => Promise<string[]>;
  /** Returns the text of a log, or undefined if it does not exist. */
  text: (path: string, signal?: AbortSignal) => Promise<string | undefined>;
  /** Applies a JSON merge patch (RFC 7386). */
  patch: (path: string, mergePatch: unknown, signal?: AbortSignal) => Promise<void>;
  /** Server-side apply that forces conflicts. Returns the resulting object. */
  apply: (path: string, manifest: unknown, fieldManager: string, signal?: AbortSignal) => Promise<unknown>;
  /** Returns the created object. */
  post: (path: string, body: unknown, signal?: AbortSignal) => Promise<unknown>;
  /** Deletes an object, with `uid` as a precondition if given. Succeeds if the object is already gone. */
  remove: (path: string, uid: string | undefined, signal?: AbortSignal, gracePeriodSeconds?: number) => Promise<void>;
}

/** The API rejected a request. */
export class KubernetesError extends Error {
  override readonly name = "KubernetesError";
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Returns whether RBAC has denied a request. */
export function isForbidden(error: unknown): error is KubernetesError {
  return error instanceof KubernetesError && error.status === 403;
}

/** Returns undefined if RBAC denies the read. */
export async function unlessForbidden<Result>(read: () => Promise<Result>): Promise<Result | undefined> {
  try {
    return await read();
  } catch (error) {
    if (!isForbidden(error)) throw error;
    return undefined;
  }
}

/** The cluster does not respond, or does not authenticate this user. The message names the option and the fix. */
export class UnreachableError extends Error {
  override readonly name = "UnreachableError";
}

const transientStatuses = new Set([429, 500, 502, 503, 504]);

const transientCodes = /^(?:ECONN|ETIMEDOUT|EPIPE|E(?:HOST|NET)UNREACH|ENOTFOUND|EAI_AGAIN|ABORT_ERR)/;

/** Whether the API is overloaded, restarting or unreachable, as opposed to rejecting the request or the credentials. */
export function isTransient(error: unknown): error is Error {
  if (error instanceof KubernetesError) return transientStatuses.has(error.status);
  if (error instanceof UnreachableError) return transientCodes.test(getCauseCode(error));
  return error instanceof Error && isTransient(error.cause);
}

function getCauseCode(error: unknown): string {
  return String(((error as Error).cause as NodeJS.ErrnoException | undefined)?.code);
}

/** An empty PartialObjectMetadataList has `items: null`. */
const metadataListSchema = z
  .object({ items: z.array(z.object({ metadata: z.object({ name: z.string() }) })).nullable() })
  .optional();

const timeoutMs = 10_000;

/** Brief, because the caller decided on a state that gets stale. retries.ts repeats whole operations. */
const retryPausesMs = [100, 300, 900];

interface ApiRequest {
  method: string;
  path: string;
  body?: unknown;
  type?: string;
  /** Default: JSON, and plain text for logs. */
  accept?: string;
}

export function createRequests(
  config: KubeConfig,
  { server, context }: { server: string; context: string },
): KubernetesRequests {
  const sendOnce = async (request: ApiRequest, signal: AbortSignal | undefined): Promise<HttpResponse> => {
    let response: HttpResponse;
    try {
      const options: RequestOptions = {};
      await config.applyToHTTPSOptions(options);
      const timeout = AbortSignal.timeout(timeoutMs);
      const bounded = signal === undefined ? timeout : AbortSignal.any([signal, timeout]);
      const { method, path, body, type, accept = "application/json, */*" } = request;
      const headers = {
        ...(options.headers as Record<string, string> | undefined),
        accept,
        ...(type === undefined ? {} : { "content-type": type }),
      };
      response = await send(
        `${server.replace(/\/$/, "")}${path}`,
        { ...options, method, headers, signal: bounded },
        body === undefined ? undefined : JSON.stringify(body),
      );
    } catch (error) {
      signal?.throwIfAborted();
      throw new UnreachableError(
        `target.kubernetes.context: the Kubernetes cluster of the context ${context} (${server}) is unreachable: ${describeError(error)}. ` +
          `Fix: start it, or set target.kubernetes.context to a different context; test the connection with kubectl --context ${shellQuote(context)} version`,
        { cause: error },
      );
    }
    if (response.status !== 401) return response;
    throw new UnreachableError(
      `target.kubernetes.context: the Kubernetes cluster of the context ${context} (${server}) rejected the credentials ` +
        `(${getApiMessage(response)}). Fix: log in again, or renew the credentials in the kubeconfig`,
    );
  };
  const sendRequest = async (request: ApiRequest, signal: AbortSignal | undefined): Promise<HttpResponse> => {
    const isRead = request.method === "GET";
    for (const pauseMs of retryPausesMs) {
      const response = await sendOnce(request, signal).catch((error: unknown) => {
        if (!isRead || getCauseCode(error) !== "ECONNRESET") throw error;
      });
      // After any other error, a write may have been applied.
      if (response && response.status !== 429 && !(isRead && transientStatuses.has(response.status))) return response;
      const requestedMs = Number(response?.headers["retry-after"]) * 1_000;
      await delay(Math.min(requestedMs || pauseMs, timeoutMs), undefined, { signal });
    }
    return sendOnce(request, signal);
  };
  /** Returns the body, or undefined if the status is one of `absent`. Throws for any other failure. */
  const call = async (request: ApiRequest, signal: AbortSignal | undefined, absent: readonly number[] = []) => {
    const response = await sendRequest(request, signal);
    if (absent.includes(response.status)) return undefined;
    if (response.status < 300) return response.text;
    throw new KubernetesError(response.status, `${request.method} ${request.path}: ${getApiMessage(response)}`);
  };
  const parse = (text: string | undefined): unknown => (text === undefined ? undefined : JSON.parse(text));
  return {
    get: async (path, signal) => parse(await call({ method: "GET", path }, signal, [404])),
    names: async (path, signal) => {
      const accept = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1";
      const list = parse(await call({ method: "GET", path, accept }, signal, [404]));
      return metadataListSchema.parse(list)?.items?.map(({ metadata }) => metadata.name) ?? [];
    },
    text: (path, signal) => call({ method: "GET", path }, signal, [404]),
    patch: async (path, body, signal) => {
      await call({ method: "PATCH", path, body, type: "application/merge-patch+json" }, signal);
    },
    apply: async (objectPath, body, fieldManager, signal) => {
      const path = `${objectPath}?force=true&fieldManager=${encodeURIComponent(fieldManager)}`;
      return parse(await call({ method: "PATCH", path, body, type: "application/apply-patch+yaml" }, signal));
    },
    post: async (path, body, signal) =>
      parse(await call({ method: "POST", path, body, type: "application/json" }, signal)),
    remove: async (path, uid, signal, gracePeriodSeconds) => {
      const body = { gracePeriodSeconds, ...(uid !== undefined && { preconditions: { uid } }) };
      // 409: a different object has that name by now.
      await call({ method: "DELETE", path, body, type: "application/json" }, signal, [404, 409]);
    },
  };
}

function getApiMessage({ status, text }: HttpResponse): string {
  // A proxy may respond with an HTML page.
  const { message } = mapAt(parseJson(text));
  return typeof message === "string" && message !== "" ? message : `status ${status}`;
}

function describeError(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error.name === "TimeoutError" || error.name === "AbortError") return `no response within ${timeoutMs / 1_000} s`;
  return error.message === "" && error instanceof AggregateError ? error.errors.map(String).join("; ") : error.message;
}
