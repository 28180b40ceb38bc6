/** Queries a node's readiness and reloads its config. */
import { configChecksum, isMap, type NodeConfig } from "@quorumkit/schema";

import { poll, send, toNode } from "../core/requests.ts";

/** The response of `GET /api/v1/ready`. */
export interface ReadyAnswer {
  ready: boolean;
  nodeId: string;
  reasons: string[];
  /** True if startup continues as soon as other members are available. */
  waitingForMembers: boolean;
  /** One line per key that is being rotated. Earlier releases omit it. */
  handingOver?: string[];
  checksum: string;
  /** The number of applied reloads. */
  generation: number;
  /** The last reload's time and, if it was rejected and the node exposes the reason, its error. */
  lastReload: { ok: boolean; at: string; error: string | undefined } | undefined;
  version: string;
}

/** Returns undefined if there is no response, or the responder is not a quorumkit node. */
export async function askReady(
  address: string,
  timeout: number,
  signal?: AbortSignal,
): Promise<ReadyAnswer | undefined> {
  const limit = AbortSignal.timeout(timeout);
  const bounded = signal === undefined ? limit : AbortSignal.any([limit, signal]);
  try {
    return await askThrough(
      async (path) => JSON.parse((await send(`${address}${path}`, { ...toNode, signal: bounded })).text) as unknown,
    );
  } catch {
    signal?.throwIfAborted();
    return undefined;
  }
}

/**
 * Queries readiness and, if the last reload was rejected, the reason, which requires read access to the config.
 * @param ask returns the body at an API path; an error from the first request is rethrown
 */
export async function askThrough(ask: (path: string) => Promise<unknown>): Promise<ReadyAnswer | undefined> {
  const answer = readAnswer(await ask("/api/v1/ready"));
  if (answer?.lastReload?.ok !== false || answer.lastReload.error !== undefined) return answer;
  const config = await ask("/api/v1/config").catch(() => undefined);
  const reload = isMap(config) && isMap(config["last_reload"]) ? config["last_reload"] : {};
  const error = typeof reload["error"] === "string" ? reload["error"] : undefined;
  return { ...answer, lastReload: { ...answer.lastReload, error } };
}

/** Returns undefined if the body is not a readiness response. */
function readAnswer(body: unknown): ReadyAnswer | undefined {
  if (!isMap(body) || typeof body["ready"] !== "boolean" || typeof body["node_id"] !== "string") return undefined;
  const config = isMap(body["config"]) ? body["config"] : {};
  const reload = config["last_reload"];
  return {
    ready: body["ready"],
    nodeId: body["node_id"],
    reasons: Array.isArray(body["reasons"]) ? body["reasons"].map(text) : [],
    waitingForMembers: body["waiting_for_members"] === true,
    handingOver: Array.isArray(body["handing_over"]) ? body["handing_over"].map(text) : [],
    checksum: text(config["checksum"]),
    generation: typeof config["generation"] === "number" ? config["generation"] : 0,
    lastReload: isMap(reload)
      ? {
          ok: reload["ok"] === true,
          at: text(reload["at"]),
          error: reload["error"] === undefined ? undefined : text(reload["error"]),
        }
      : undefined,
    version: text(body["version"]),
  };
}

function text(value: unknown): string {
  return typeof value === "string" ? value : value === undefined ? "" : JSON.stringify(value);
}

/** In milliseconds. */
const reloadTimeout = 15_000;

interface Reload {
  /** Signals the node (SIGHUP). */
  tell: () => Promise<unknown>;
  ask: () => Promise<ReadyAnswer | undefined>;
  /** The response before the reload. */
  before: ReadyAnswer | undefined;
  wanted: NodeConfig;
  signal: AbortSignal;
}

/** Returns undefined once the node runs the new config, otherwise an error message. */
export async function reloadAndWait({ tell, ask, before, wanted, signal }: Reload): Promise<string | undefined> {
  const last = before?.lastReload?.at;
  const checksum = configChecksum(wanted);
  await tell();
  const { seen: answer } = await poll(
    ask,
    // The checksum alone is not enough: it stays the same if only sibling files changed.
    (current) =>
      current?.lastReload !== undefined &&
      current.lastReload.at !== last &&
      (current.checksum === checksum || !current.lastReload.ok),
    reloadTimeout,
    signal,
  );
  if (answer?.checksum === checksum && answer.lastReload?.ok === true) return undefined;
  return `node ${wanted.node.id} refused to reload its config: ${refusalOf(answer)}`;
}

/** Returns the reason why a node rejected its last reload. */
export function refusalOf(answer: ReadyAnswer | undefined): string {
  if (answer === undefined) return "it does not answer";
  return answer.lastReload?.error ?? "its log says why";
}
