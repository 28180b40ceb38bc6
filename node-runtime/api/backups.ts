/** `/api/v1/backups`: lists backups, starts a backup and records restore drill results. Served by any node. */
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import { z } from "zod";
import { drillResult, getCopyStatuses, readBackupStatus } from "../backup/status.ts";
import { recordFields } from "../backup/repository/record.ts";
import type { BackupRecord } from "../backup/types.ts";
import { BackupError, TimelineConflictError } from "../backup/errors.ts";
import { PeerRefusedError, PeerUnreachableError } from "../cluster/peer-auth/peer-client.ts";
import { resolveNodeApiUrl } from "../cluster/peer-auth/peer-tls.ts";
import { ApiProblem, problemResponses, type ProblemCode, problemCodes } from "../http/problem.ts";
import { type AppDeps, getCluster } from "./deps.ts";
import { timestamp } from "./shared.ts";

const byKind = z.object({ full: z.number().nullable(), delta: z.number().nullable() });

export const backupResponse = z.object({
  id: z.string(),
  kind: z.enum(["full", "delta"]),
  cluster: z.string(),
  system: z.string(),
  timeline: z.string().describe("Timeline that the backup belongs to. Every restore starts a new timeline"),
  parent: z.string().nullable().describe("ID of the preceding backup. Null for a cluster's first backup"),
  node_id: z.string().describe("Node that created the backup"),
  version: z.string(),
  from_revision: z.int().describe("First revision in an incremental backup, or the snapshot revision of a full backup"),
  to_revision: z.int(),
  from_time: timestamp,
  to_time: timestamp.describe("Latest point in time that this backup can restore"),
  items: z.int().describe("Number of keys in a full backup, or of changed revisions or keys in an incremental backup"),
  digest: z.string().describe("SHA-256 of the state (full backup) or of the content (incremental backup)"),
  size_bytes: z.int().describe("Size in the backup storage"),
  stored_digest: z.string().describe("SHA-256 of the stored bytes"),
  took_ms: z.number(),
});

const latestResponse = z.object({
  last_success: timestamp.nullable().describe("Start time of the latest full backup. Null if there is none"),
  last_full: z.string().nullable().describe("ID of the latest full backup"),
  last_verified: timestamp
    .nullable()
    .describe("Time of the latest verification by a test restore. Null if there is none"),
  verified: z.string().nullable().describe("ID of the latest verified backup"),
  covered_until: timestamp
    .nullable()
    .describe("All changes up to this time are backed up. Null before the first backup"),
  place: z.string().nullable(),
  size_bytes: byKind,
  took_ms: byKind,
  stored: byKind,
  drill: drillResult.nullable().describe("The latest restore drill. Null if there is none"),
});

const copyResponse = z.object({
  name: z.string(),
  place: z.string().nullable().describe("A directory or s3://bucket/prefix. Null before the first attempt to copy"),
  covered_until: timestamp
    .nullable()
    .describe("The copy has all changes up to this time. Null before its first backup"),
  failure: z.string().nullable().describe("Why the latest attempt to update the copy failed. Null if it succeeded"),
});

const inProgressResponse = backupResponse.pick({ id: true, kind: true }).extend({
  since: timestamp,
  files: z.int().describe("Number of the datasets' files that are stored so far"),
  total_files: z.int(),
});

export const backupsResponse = z.object({
  place: z.string().describe("Backup location: a directory or s3://bucket/prefix"),
  encrypted: z.boolean(),
  timeline: z.string().describe("The cluster's current timeline"),
  made_by: z.string().describe("Node that writes the cluster's backups and produced this response"),
  total: z.int().describe("Number of stored backups, regardless of limit"),
  backups: z.array(backupResponse).describe("Newest first"),
  problems: z.array(z.object({ id: z.string(), code: z.string(), reason: z.string() })).describe("Unusable backups"),
  latest: latestResponse,
  next_at: timestamp.nullable().describe("Time of the next scheduled full backup"),
  running: z
    .object({ since: timestamp, entries: z.int().describe("Number of keys read so far") })
    .nullable()
    .describe("The full backup in progress. Null if none is running"),
  in_progress: z
    .array(inProgressResponse)
    .optional()
    .describe("The full and incremental backups that are being written"),
  failure: z.string().nullable().describe("Why full backups are failing. Null if they are not"),
  copies: z.array(copyResponse).optional().describe("The state of each of backup.copies"),
});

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
/** The longest that a timer allows. A backup has no deadline: it fails if its storage makes no progress. */
export const backupTimeoutMilliseconds = 2 ** 31 - 1;

const tags = ["backups"];
const path = "/api/v1/backups";
const forwardedParam = "passed_on=true";
const config = { access: "admin", peers: true, untimed: true } as const;
const errorResponses = problemResponses(401, 403, 409, 502, 503);

export function backupRoutes(parent: FastifyInstance, deps: AppDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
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
          answer: backupsResponse,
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
        failure: deps.backups.failure ?? null,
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
        answer: backupResponse,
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
  request: { method: "GET" | "POST"; path: string; answer: z.ZodType<Body>; timeoutMilliseconds: number },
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
    return (await peers.call({ url, ...request })).answer;
  } catch (error) {
    const { conflict } = await readBackupStatus(deps.store);
    throw toForwardingProblem(backupNode, error, conflict === null ? {} : conflictMembers);
  }
}

function toForwardingProblem(maker: string, error: unknown, extra: object): unknown {
  const members = { leader: maker, ...extra };
  if (error instanceof PeerRefusedError && isProblemCode(error.code)) {
    return new ApiProblem(error.code, `${maker}: ${error.message}`, { members, cause: error });
  }
  if (error instanceof PeerRefusedError || error instanceof PeerUnreachableError) {
    const detail = `${maker}, which writes the backups, did not respond: ${error.message}`;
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
