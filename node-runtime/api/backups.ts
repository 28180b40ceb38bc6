/** `/api/v1/backups`: lists backups, starts a backup and records restore drill results. Served by any node. */
import {
  backupResponse,
  backupTimeoutMilliseconds,
  backupsResponse,
  drillResult,
  latestResponse,
} from "@quorumkit/schema/internal/node-api/backups.ts";
import * as z from "zod";
import { getCopyStatuses, readBackupStatus } from "../backup/status.ts";
import { recordFields } from "../backup/repository/record.ts";
import type { BackupRecord } from "../backup/types.ts";
import { BackupError, TimelineConflictError } from "../backup/errors.ts";
import { PeerRefusedError, type PeerRequest, PeerUnreachableError } from "../cluster/peer-auth/peer-client.ts";
import { resolveNodeApiUrl } from "../cluster/peer-auth/peer-tls.ts";
import { ApiProblem, problemResponses, type ProblemCode, problemCodes } from "../http/problem.ts";
import { type App, type AppDeps, getCluster } from "./deps.ts";

const drillResponse = z.object({ latest: latestResponse });

const forwardedQuery = z
  .literal("true")
  .optional()
  .describe("Set by a node that forwards the request, so that it is not forwarded again");

const backupsQuery = z.object({
  limit: z.coerce.number().int().min(1).max(400).default(100).describe("Maximum number of backups to return"),
  kind: z.enum(["full", "delta"]).optional().describe("Return only backups of this kind (delta means incremental)"),
  passed_on: forwardedQuery,
});

/** Prevents a request from being forwarded endlessly while the leader changes. */
const createQuery = z.object({ passed_on: forwardedQuery });

/** Timeout for a listing that is forwarded to the node that writes the backups. */
const listTimeoutMilliseconds = 60_000;

const tags = ["backups"];
const path = "/api/v1/backups";
const forwardedParam = "passed_on=true";
const config = { access: "admin", peers: true, untimed: true } as const;
const errorResponses = problemResponses(401, 403, 409, 502, 503);

export function backupRoutes(app: App, deps: AppDeps): void {
  app.get(
    path,
    {
      config,
      schema: {
        tags,
        summary: "List the cluster's backups, newest first",
        description: "Other nodes forward the request to the node that writes the backups.",
        querystring: backupsQuery,
        response: { 200: backupsResponse, ...problemResponses(400), ...errorResponses },
      },
    },
    async (request) => {
      const { query } = request;
      const local = await runBackupOperation(deps, () => deps.backups.overview());
      if (local === undefined) {
        const search = new URLSearchParams({ limit: String(query.limit), ...(query.kind && { kind: query.kind }) });
        return forwardToWriter(deps, query, {
          method: "GET",
          path: `${path}?${search.toString()}&${forwardedParam}`,
          schema: backupsResponse,
          timeoutMilliseconds: listTimeoutMilliseconds,
        });
      }
      const chosen = local.backups.filter(({ kind }) => query.kind === undefined || kind === query.kind);
      return {
        place: local.place,
        encrypted: local.encrypted,
        timeline: local.timeline,
        made_by: deps.identity.nodeId,
        total: chosen.length,
        backups: chosen.slice(-query.limit).reverse().map(backupBody),
        problems: local.problems.slice(-query.limit).map(({ id, code, reason }) => ({ id, code, reason })),
        latest: local.latest,
        next_at: local.nextAt?.toISOString() ?? null,
        running:
          local.running === null ? null : { since: local.running.since.toISOString(), entries: local.running.entries },
        in_progress: local.inProgress.map(({ since, totalFiles, ...rest }) => ({
          ...rest,
          since: since.toISOString(),
          total_files: totalFiles,
        })),
        failure: local.failure,
        copies: getCopyStatuses(local.latest, deps.config.current.backup.copies),
      };
    },
  );
  app.post(
    path,
    {
      config,
      schema: {
        tags,
        summary: "Create a full backup",
        description:
          "Responds when the backup is stored. If a backup is already running, the request waits for that one. Other nodes forward the request to the node that writes the backups.",
        querystring: createQuery,
        response: { 200: backupResponse, ...problemResponses(400), ...errorResponses },
      },
    },
    async ({ query }) => {
      const record = await runBackupOperation(deps, () => deps.backups.createFull());
      if (record !== undefined) return backupBody(record);
      return forwardToWriter(deps, query, {
        method: "POST",
        path: `${path}?${forwardedParam}`,
        schema: backupResponse,
        timeoutMilliseconds: backupTimeoutMilliseconds,
      });
    },
  );
  app.post(
    `${path}/drill-results`,
    {
      config: { access: "admin" },
      schema: {
        tags,
        summary: "Record the result of a restore drill",
        description: "Called by `quorumkit-node drill`. Idempotent.",
        body: drillResult,
        response: { 200: drillResponse, ...problemResponses(400, 401, 403, 503) },
      },
    },
    async ({ body }) => ({ latest: await deps.backups.recordDrill(body) }),
  );
}

const conflictMembers = { timeline_conflict: true };

/** @throws ApiProblem if backups are disabled or the operation fails with a BackupError */
async function runBackupOperation<Result>(
  { config: live, state }: AppDeps,
  work: () => Promise<Result>,
): Promise<Result> {
  if (!live.current.backup.enabled) {
    throw new ApiProblem("backups-off", "backup.enabled is false: set it to true and configure backup.storage");
  }
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    if (state.phase === "draining") throw new ApiProblem("not-ready", "the node is shutting down", { cause: error });
    const members = { backup_code: error.code, ...(error instanceof TimelineConflictError && conflictMembers) };
    throw new ApiProblem("backup-failed", error.message, { members, cause: error });
  }
}

/**
 * Forwards a request to the node that writes the backups.
 * @throws ApiProblem
 */
async function forwardToWriter<Body>(
  deps: AppDeps,
  { passed_on: wasForwarded }: { passed_on?: "true" | undefined },
  request: Omit<PeerRequest<Body>, "url">,
): Promise<Body> {
  const { identity, backups, config: live } = deps;
  const { backupNode } = backups;
  if (backupNode === null || backupNode === identity.nodeId) {
    const detail =
      "the leader writes the backups, but the cluster has no leader; retry shortly, or diagnose with quorumkit-node recover";
    throw new ApiProblem("not-ready", detail, { headers: { "retry-after": "1" } });
  }
  const address = getCluster(deps)
    .nodes()
    .find(({ nodeId }) => nodeId === backupNode)?.presence?.address;
  const peers = await backups.peers();
  // If the request was already forwarded, a leader change is in progress.
  if (address === undefined || peers === undefined || wasForwarded !== undefined) {
    const detail = `${backupNode} writes this cluster's backups: send the request to that node`;
    throw new ApiProblem("not-leader", detail, { members: { leader: backupNode } });
  }
  try {
    const url = resolveNodeApiUrl(live.current, { nodeId: backupNode, address });
    return (await peers.call({ url, ...request })).body;
  } catch (error) {
    const { conflict } = await readBackupStatus(deps.store);
    throw toForwardingProblem(backupNode, error, conflict === null ? {} : conflictMembers);
  }
}

function toForwardingProblem(writerId: string, error: unknown, extra: object): unknown {
  const members = { leader: writerId, ...extra };
  if (error instanceof PeerRefusedError && isProblemCode(error.code)) {
    return new ApiProblem(error.code, `${writerId}: ${error.message}`, { members, cause: error });
  }
  if (error instanceof PeerRefusedError || error instanceof PeerUnreachableError) {
    const detail = `${writerId}, which writes the backups, did not respond: ${error.message}`;
    return new ApiProblem("peer-unreachable", detail, { members, cause: error });
  }
  return error;
}

function isProblemCode(code: string): code is ProblemCode {
  return Object.hasOwn(problemCodes, code);
}

function backupBody(record: BackupRecord): z.input<typeof backupResponse> {
  return { ...recordFields(record), took_ms: record.tookMilliseconds };
}
