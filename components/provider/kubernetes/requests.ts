/** Requests to the Kubernetes API. */
import type { RequestOptions } from "node:http";
import type { KubeConfig } from "@kubernetes/client-node";
import { z } from "zod";
import { mapAt, shellQuote } from "@quorumkit/schema";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { send } from "../core/requests.ts";

/** Requests by API path. objects.ts parses the objects. */
export interface Requests {
  /** Returns undefined if the object does not exist. */
  get: (path: string, signal?: AbortSignal) => Promise<unknown>;
  /** Returns only the names of the objects in a list; empty if the list does not exist. */
  names: (path: string, signal?: AbortSignal) => Promise<string[]>;
  /** Returns the text of a log, or undefined if it does not exist. */
  text: (path: string, signal?: AbortSignal) => Promise<string | undefined>;
  /** Applies a JSON merge patch (RFC 7386). */
  patch: (path: string, part: unknown, signal?: AbortSignal) => Promise<void>;
  /** Server-side apply that forces conflicts. Returns the resulting object. */
  apply: (path: string, manifest: unknown, fieldManager: string, signal?: AbortSignal) => Promise<unknown>;
  post: (path: string, body: unknown, signal?: AbortSignal) => Promise<void>;
  /** Deletes an object, with `uid` as a precondition if given. Succeeds if the object is already gone. */
  remove: (path: string, uid: string | undefined, signal?: AbortSignal) => Promise<void>;
}

/** The API rejected a request. */
export class KubernetesError extends Error {
  override readonly name = "KubernetesError";
  /** The HTTP status code. */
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

/** The cluster does not respond, or does not authenticate this user. The message names the option and the fix. */
export class UnreachableError extends Error {
  override readonly name = "UnreachableError";
}

/** An empty PartialObjectMetadataList has `items: null`. */
const listed = z.object({ items: z.array(z.object({ metadata: z.object({ name: z.string() }) })).nullable() });

const limit = 10_000;

interface Question {
  method: string;
  path: string;
  body?: string;
  type?: string;
  /** Default: JSON, and plain text for logs. */
  accept?: string;
}

interface Answer {
  status: number;
  text: string;
}

export function requestsOf(config: KubeConfig, { server, context }: { server: string; context: string }): Requests {
  const ask = async (question: Question, signal: AbortSignal | undefined): Promise<Answer> => {
    let answer: Answer;
    try {
      const options: RequestOptions = {};
      await config.applyToHTTPSOptions(options);
      const timeout = AbortSignal.timeout(limit);
      const bounded = signal === undefined ? timeout : AbortSignal.any([signal, timeout]);
      const { method, path, body, type, accept = "application/json, */*" } = question;
      const headers = {
        ...(options.headers as Record<string, string> | undefined),
        accept,
        ...(type === undefined ? {} : { "content-type": type }),
      };
      answer = await send(
        `${server.replace(/\/$/, "")}${path}`,
        { ...options, method, headers, signal: bounded },
        body,
      );
    } catch (error) {
      signal?.throwIfAborted();
      throw new UnreachableError(
        `target.kubernetes.context: the Kubernetes cluster of the context ${context} (${server}) does not answer: ${describe(error)}. ` +
          `Fix: start it, or set target.kubernetes.context to another; kubectl --context ${shellQuote(context)} version says whether it answers`,
        { cause: error },
      );
    }
    if (answer.status !== 401) return answer;
    throw new UnreachableError(
      `target.kubernetes.context: the Kubernetes cluster of the context ${context} (${server}) does not know its user ` +
        `(${messageOf(answer)}). Fix: log in again, or renew the credentials in the kubeconfig`,
    );
  };
  const must = (answer: Answer, { method, path }: Question): Answer => {
    if (answer.status < 300) return answer;
    throw new KubernetesError(answer.status, `${method} ${path}: ${messageOf(answer)}`);
  };
  const look = async (path: string, signal: AbortSignal | undefined): Promise<string | undefined> => {
    const question = { method: "GET", path };
    const answer = await ask(question, signal);
    return answer.status === 404 ? undefined : must(answer, question).text;
  };
  return {
    get: async (path, signal) => {
      const text = await look(path, signal);
      return text === undefined ? undefined : (JSON.parse(text) as unknown);
    },
    names: async (path, signal) => {
      const accept = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1";
      const question = { method: "GET", path, accept };
      const answer = await ask(question, signal);
      if (answer.status === 404) return [];
      const { items } = listed.parse(JSON.parse(must(answer, question).text));
      return items?.map(({ metadata }) => metadata.name) ?? [];
    },
    text: look,
    patch: async (path, part, signal) => {
      const type = "application/merge-patch+json";
      const question = { method: "PATCH", path, body: JSON.stringify(part), type };
      must(await ask(question, signal), question);
    },
    apply: async (path, manifest, fieldManager, signal) => {
      const question = {
        method: "PATCH",
        path: `${path}?force=true&fieldManager=${encodeURIComponent(fieldManager)}`,
        body: JSON.stringify(manifest),
        type: "application/apply-patch+yaml",
      };
      return JSON.parse(must(await ask(question, signal), question).text) as unknown;
    },
    post: async (path, body, signal) => {
      const question = { method: "POST", path, body: JSON.stringify(body), type: "application/json" };
      must(await ask(question, signal), question);
    },
    remove: async (path, uid, signal) => {
      const body = JSON.stringify(uid === undefined ? {} : { preconditions: { uid } });
      const question = { method: "DELETE", path, body, type: "application/json" };
      const answer = await ask(question, signal);
      // 409: a different object has that name by now.
      if (answer.status !== 404 && answer.status !== 409) must(answer, question);
    },
  };
}

/** Returns the human-readable message of an API response. */
function messageOf({ status, text }: Answer): string {
  // A proxy may respond with an HTML page.
  const { message } = mapAt(parseJson(text));
  return typeof message === "string" && message !== "" ? message : `status ${status}`;
}

function describe(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error.name === "TimeoutError" || error.name === "AbortError") return `no answer within ${limit / 1_000} s`;
  return error.message === "" && error instanceof AggregateError ? error.errors.map(String).join("; ") : error.message;
}
