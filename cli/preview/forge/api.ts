/** Client for the GitHub or GitLab API. Handles pagination and rate limits, and never exposes the token. */
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import type { ForgeContext } from "./forge.ts";

/** The API rejected a call or did not respond. The message includes the fix. */
export class ForgeApiError extends Error {}

export interface Api {
  /** Retries until there is a response. Only for calls that are safe to repeat. */
  request: (method: "GET" | "POST", path: string, body?: object) => Promise<unknown>;
  readAll: (path: string) => Promise<unknown[]>;
  /**
   * Returns undefined if the outcome is unknown or the target no longer exists. It has already backed off in that case, and
   * the caller must check the current state before retrying.
   */
  write: (method: "POST" | "PUT" | "PATCH" | "DELETE", path: string, body?: object) => Promise<ApiResponse | undefined>;
}

export interface ApiResponse {
  body: unknown;
  /** Whether there is another page. */
  more: boolean;
}

export interface ApiAccess {
  /** `GitHub`, for messages. */
  name: string;
  url: string;
  headers: Readonly<Record<string, string>>;
  token: string;
  /** The permissions that a rejected call needs. */
  needs: string;
}

/** Total backoff budget of a job, in ms. */
const maxTotalWait = 5 * 60_000;
const timeout = 30_000;

export function connect(
  { name, url, headers, token, needs }: ApiAccess,
  { now, wait }: Omit<ForgeContext, "env">,
): Api {
  const base = url.endsWith("/") ? url : `${url}/`;
  let remainingWait = maxTotalWait;
  let failures = 0;

  /** Waits before a retry, or throws if the budget is used up. */
  async function backOff(reason: string, milliseconds = 1000 * 2 ** failures++): Promise<void> {
    if (milliseconds > remainingWait) {
      throw new ForgeApiError(
        `${reason}. Giving up, because the next retry would be in ${Math.ceil(milliseconds / 1000)} s`,
      );
    }
    remainingWait -= milliseconds;
    await wait(milliseconds);
  }

  async function send(method: string, path: string, body?: object): Promise<ApiResponse | undefined> {
    const call = `${method} ${path.replace(/\?.*/, "")}`;
    let response: Response;
    let text: string;
    try {
      response = await fetch(new URL(path, base), {
        method,
        headers: {
          ...headers,
          accept: "application/json",
          "content-type": "application/json",
          "user-agent": "quorumkit",
        },
        ...(body === undefined ? {} : { body: JSON.stringify(body) }),
        // A redirected POST would continue as a GET and appear to succeed.
        redirect: "manual",
        signal: AbortSignal.timeout(timeout),
      });
      text = await response.text();
    } catch (error) {
      const { name: kind, cause } = error as Error;
      await backOff(
        `${name} did not respond to ${call}: ${(cause as NodeJS.ErrnoException | undefined)?.code ?? kind}`,
      );
      return undefined;
    }
    const parsed = parseJson(text);
    if (response.ok && (parsed !== undefined || text === "")) {
      return { body: parsed, more: /rel="?next/.test(response.headers.get("link") ?? "") };
    }
    const detail = describeApiError(parsed, token) || response.statusText || "no reason given";
    const reason = `${name} returned ${response.status} for ${call}: ${detail}`;
    const retryDelay = getRetryDelay(response, detail, now());
    if (retryDelay !== undefined) await backOff(reason, retryDelay);
    else if (response.status >= 500 || (response.status === 404 && /^(?:PUT|PATCH)$/.test(method)))
      await backOff(reason);
    else if (response.status === 404 && method === "DELETE") return { body: undefined, more: false };
    else throw new ForgeApiError(`${reason}. ${needs}`);
    return undefined;
  }

  async function sendWithRetry(method: string, path: string, body?: object): Promise<ApiResponse> {
    for (;;) {
      const result = await send(method, path, body);
      if (result !== undefined) return result;
    }
  }

  return {
    request: async (method, path, body) => (await sendWithRetry(method, path, body)).body,
    readAll: async (path) => {
      const all: unknown[] = [];
      // A page can have fewer entries than requested without being the last.
      for (let page = 1; ; page++) {
        const rest = `${path.includes("?") ? "&" : "?"}per_page=100&page=${page}`;
        const { body, more } = await sendWithRetry("GET", `${path}${rest}`);
        if (!Array.isArray(body)) throw new ForgeApiError(`${name} did not return a list for GET ${path}`);
        all.push(...(body as unknown[]));
        if (!more) return all;
      }
    },
    write: send,
  };
}

/** Returns the delay in ms if the response indicates rate limiting. */
function getRetryDelay({ status, headers }: Response, detail: string, now: number): number | undefined {
  if (![403, 429, 503].includes(status)) return undefined;
  const after = headers.get("retry-after");
  if (after !== null) return Math.max(0, /^\d+$/.test(after) ? Number(after) * 1000 : Date.parse(after) - now) || 1000;
  const reset = headers.get("x-ratelimit-reset");
  if (headers.get("x-ratelimit-remaining") === "0" && reset !== null) return Math.max(1000, Number(reset) * 1000 - now);
  return status === 429 || (status === 403 && /rate limit/i.test(detail)) ? 60_000 : undefined;
}

/** Sanitizes an API error to one short line, because it is untrusted text that goes into logs. */
function describeApiError(body: unknown, token: string): string {
  const { message, error, errors } = (body ?? {}) as Record<string, unknown>;
  const texts = [message ?? error, errors].filter((each) => each !== undefined);
  const text = texts.map((each) => (typeof each === "string" ? each : JSON.stringify(each))).join(" ");
  return text
    .replaceAll(token, "(hidden)")
    .replace(/[\p{Cc}\p{Cf}\s]+/gu, " ")
    .slice(0, 300);
}
