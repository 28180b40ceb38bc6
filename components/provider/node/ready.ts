/** Queries a node's readiness and reloads its config. */
import { configResponse, type DataReport, readyResponse } from "@quorumkit/schema/internal/node-api/node.ts";
import { requestJson } from "@quorumkit/schema/internal/node-api/transport.ts";
import {
  createProgressPrinter,
  parseProgress,
  type ProgressCounters,
} from "@quorumkit/schema/internal/kit/progress.ts";
import { parseRedundancy, type Redundancy } from "@quorumkit/schema/internal/redundancy.ts";
import { configChecksum, type NodeConfig } from "@quorumkit/schema";
import * as z from "zod";
import { poll, nodeRequestOptions } from "../core/requests.ts";

/** The response of `GET /api/v1/ready`. */
export interface ReadyResponse {
  ready: boolean;
  nodeId: string;
  reasons: string[];
  /** True if startup continues as soon as other members are available. */
  waitingForMembers: boolean;
  /** One line per key that is being rotated. Earlier releases omit it. */
  pendingRotations?: string[];
  /** Identifies the backup password that the node has loaded. Earlier releases omit it. */
  backupPasswordId?: string;
  /** Set if the node uses the embedded store, and so cannot have other members. Earlier releases do not report it. */
  standalone?: true;
  redundancy?: Redundancy;
  /** Set if the member has compared its data with the deployment record. */
  data?: DataReport;
  /** The work that a starting node has done. Earlier releases omit it. */
  progress?: ProgressCounters;
  checksum: string;
  /** The number of applied reloads. */
  generation: number;
  /** The last reload's time and, if it was rejected and the node exposes the reason, its error. */
  lastReload: { ok: boolean; at: string; error: string | undefined } | undefined;
  version: string;
}

const reloadStatus = configResponse.pick({ last_reload: true });

/** A running node of any release must never be taken for an absent one, so only two fields are required. */
const readySchema = readyResponse
  .extend({
    engine: z.string(),
    redundancy: z.unknown(),
    // Earlier releases include the reload's error.
    config: readyResponse.shape.config.extend(reloadStatus.shape).partial(),
  })
  .partial()
  .required({ ready: true, node_id: true });

/** Returns undefined if there is no response, or the responder is not a quorumkit node. */
export async function fetchReadiness(
  address: string,
  timeout: number,
  signal?: AbortSignal,
): Promise<ReadyResponse | undefined> {
  const options = { ...nodeRequestOptions, timeoutMilliseconds: timeout, signal };
  try {
    return await fetchReadinessWith(async (path) => (await requestJson(address, { ...options, path })).body);
  } catch {
    signal?.throwIfAborted();
    return undefined;
  }
}

/**
 * Queries readiness and, if the last reload was rejected, the reason, which requires read access to the config.
 * @param fetchBody returns the body at an API path; an error from the first request is rethrown
 */
export async function fetchReadinessWith(
  fetchBody: (path: string) => Promise<unknown>,
): Promise<ReadyResponse | undefined> {
  const response = parseReadyResponse(await fetchBody("/api/v1/ready"));
  if (response?.lastReload?.ok !== false || response.lastReload.error !== undefined) return response;
  const config = await fetchBody("/api/v1/config").catch(() => undefined);
  const error = reloadStatus.safeParse(config).data?.last_reload?.error;
  return { ...response, lastReload: { ...response.lastReload, error } };
}

/** Returns undefined if the body is not a readiness response. */
function parseReadyResponse(body: unknown): ReadyResponse | undefined {
  const { data } = readySchema.safeParse(body);
  if (data === undefined) return undefined;
  const { checksum = "", generation = 0, last_reload: reload } = data.config ?? {};
  return {
    ready: data.ready,
    nodeId: data.node_id,
    reasons: data.reasons ?? [],
    waitingForMembers: data.waiting_for_members === true,
    pendingRotations: data.handing_over ?? [],
    ...(data.backup_password_id !== undefined && { backupPasswordId: data.backup_password_id }),
    ...(data.engine === "embedded" && { standalone: true }),
    ...parseRedundancy(data.redundancy),
    ...(data.data && { data: data.data }),
    ...(data.progress && { progress: parseProgress(data) }),
    checksum,
    generation,
    lastReload: reload ? { ...reload, error: reload.error } : undefined,
    version: data.version ?? "",
  };
}

/** Whether the response is from the expected node, and that node runs the expected config. */
export function runsConfig(
  response: ReadyResponse | undefined,
  nodeId: string,
  checksum: string,
): response is ReadyResponse {
  return response?.nodeId === nodeId && response.checksum === checksum;
}

/** Whether the member waits because its data is missing or not its cluster's. */
export function waitsForData(response: Pick<ReadyResponse, "data"> | undefined): boolean {
  return response?.data !== undefined && response.data.status !== "present";
}

/** Whether the node was removed from its cluster. It rejoins only after a new admission and a restart. */
export function isRemoved(response: Pick<ReadyResponse, "reasons"> | undefined): boolean {
  return response?.reasons.some((reason) => /\bwas removed from (?:its )?cluster\b/.test(reason)) === true;
}

/** Returns undefined if the expected node is ready. */
export function explainUnready(
  response: ReadyResponse | undefined,
  nodeId: string,
  address: string,
): string | undefined {
  if (response === undefined) return `${address} does not respond`;
  if (response.nodeId !== nodeId) return `${address} is node ${response.nodeId}`;
  return response.ready ? undefined : response.reasons.join("; ");
}

/** Returns a function for `poll` that measures and prints the progress of starting nodes. */
export function followStartup(
  print: (line: string) => void,
): (responses: readonly (ReadyResponse | undefined)[]) => ProgressCounters {
  const printCounters = createProgressPrinter(print);
  return (responses) => {
    const counters = Object.fromEntries(responses.flatMap((response) => Object.entries(response?.progress ?? {})));
    printCounters(counters);
    return counters;
  };
}

/** In milliseconds. */
const reloadTimeout = 15_000;

interface ReloadRequest {
  /** Signals the node (SIGHUP). */
  sendReload: () => Promise<unknown>;
  probe: () => Promise<ReadyResponse | undefined>;
  /** The response before the reload. */
  before: ReadyResponse | undefined;
  wanted: NodeConfig;
  signal: AbortSignal;
}

/** Returns undefined once the node runs the new config, otherwise an error message. */
export async function reloadAndWait({
  sendReload,
  probe,
  before,
  wanted,
  signal,
}: ReloadRequest): Promise<string | undefined> {
  const last = before?.lastReload?.at;
  const checksum = configChecksum(wanted);
  await sendReload();
  const { seen: response } = await poll(
    probe,
    // The checksum alone is not enough: it stays the same if only sibling files changed.
    (current) =>
      current?.lastReload !== undefined &&
      current.lastReload.at !== last &&
      (current.checksum === checksum || !current.lastReload.ok),
    reloadTimeout,
    signal,
  );
  if (response?.checksum === checksum && response.lastReload?.ok === true) return undefined;
  return `node ${wanted.node.id} rejected the config reload: ${getReloadError(response)}`;
}

export function getReloadError(response: ReadyResponse | undefined): string {
  if (response === undefined) return "it does not respond";
  return response.lastReload?.error ?? "see its log for the reason";
}
