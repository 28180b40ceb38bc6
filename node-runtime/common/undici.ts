/**
 * The parts of undici that a node uses. Import them from here: the package's index also loads fetch, WebSocket, caches, proxy
 * agents and mocks, which would stay in memory.
 */
import type * as undici from "undici";
import api from "undici/lib/api/index.js";
import connector from "undici/lib/core/connect.js";
import AgentClass from "undici/lib/dispatcher/agent.js";
import Dispatcher from "undici/lib/dispatcher/dispatcher.js";
import PoolClass from "undici/lib/dispatcher/pool.js";
// Node.js's fetch then shares this copy's HTTP parser instead of compiling its own.
import "undici/lib/global.js";
import { httpClientSpan, statusAttributes, traceCall } from "./spans.ts";

Object.assign((Dispatcher as typeof undici.Dispatcher).prototype, api);

export const Agent = AgentClass as typeof undici.Agent;
export type Agent = undici.Agent;
export const Pool = PoolClass as typeof undici.Pool;
export type Pool = undici.Pool;
export const buildConnector = connector as typeof undici.buildConnector;

type RequestOptions = Omit<undici.Dispatcher.RequestOptions, "origin" | "path" | "headers"> & {
  dispatcher: undici.Dispatcher;
  headers?: Readonly<Record<string, string>>;
};

/** Like undici's `request`, but the dispatcher is required. Its span ends when the response headers arrive. */
export function request(
  url: string | URL,
  { dispatcher, ...options }: RequestOptions,
): Promise<undici.Dispatcher.ResponseData> {
  const { origin, pathname, search } = new URL(url);
  return traceCall(
    () => httpClientSpan(options.method, origin),
    (trace) =>
      dispatcher.request({ ...options, headers: { ...options.headers, ...trace }, origin, path: pathname + search }),
    ({ statusCode }) => statusAttributes(statusCode),
  );
}
