/** JSON requests over keep-alive connections. Uses node:http, which leaves the nodes more CPU than fetch does. */
import { Agent, request } from "node:http";
import { Agent as HttpsAgent } from "node:https";

export interface JsonRequestOptions {
  method?: string;
  headers?: Readonly<Record<string, string>>;
  body?: unknown;
  /** In ms, for the whole request. Default: 10 s. */
  timeout?: number;
  agent?: Agent;
}

export interface JsonResponse {
  status: number;
  headers: Readonly<Record<string, string | string[] | undefined>>;
  body: unknown;
}

const sharedAgent = new Agent({ keepAlive: true });
/** The CA may change between two requests. Tests of TLS use their own clients. */
const sharedHttpsAgent = new HttpsAgent({ keepAlive: true, rejectUnauthorized: false });

export class TimeoutError extends Error {
  override readonly name = "TimeoutError";
}

/** Sends a request and returns the response regardless of its status. Throws if there is no response. */
export function requestJson(url: string, options: JsonRequestOptions = {}): Promise<JsonResponse> {
  const {
    method = "GET",
    timeout = 10_000,
    agent = url.startsWith("https:") ? sharedHttpsAgent : sharedAgent,
  } = options;
  const text = options.body === undefined ? "" : JSON.stringify(options.body);
  const headers = {
    ...(text === "" ? {} : { "content-type": "application/json", "content-length": String(Buffer.byteLength(text)) }),
    ...options.headers,
  };
  return new Promise((resolve, reject) => {
    const sent = request(url, { method, headers, agent }, (response) => {
      const chunks: Buffer[] = [];
      response.on("data", (chunk: Buffer) => chunks.push(chunk));
      response.on("error", reject);
      response.on("end", () => {
        try {
          const isEmpty = chunks.length === 0 && [201, 202, 204].includes(response.statusCode ?? 0);
          const body: unknown = isEmpty ? null : JSON.parse(Buffer.concat(chunks).toString());
          resolve({ status: response.statusCode ?? 0, headers: response.headers, body });
        } catch (error) {
          reject(new Error(`${method} ${url}: ${response.statusCode ?? 0} without JSON`, { cause: error }));
        }
      });
    });
    const timer = setTimeout(() => {
      sent.destroy(new TimeoutError(`${method} ${url}: no answer within ${timeout / 1000} s`));
    }, timeout);
    sent.on("close", () => {
      clearTimeout(timer);
    });
    sent.on("error", reject);
    sent.end(text);
  });
}
