/**
 * Diagnosis of diverged members and a lost quorum. These routes only compare and advise: the repair needs access to the
 * hosts, and the responses list the commands to run.
 */
import { checksumResponse, integrityResponse, quorumResponse } from "@quorumkit/schema/internal/node-api/cluster.ts";
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import type { IntegrityReport } from "../cluster/integrity.ts";
import { getMemberName } from "../cluster/membership/members.ts";
import { computeQuorumShortfall } from "../cluster/membership/quorum.ts";
import type { MemberStatusPoll } from "../cluster/membership/member-status-poll.ts";
import { maxHashedBytes, tooLargeToHash } from "../etcd/database-file.ts";
import { ApiProblem, problemResponses } from "../http/problem.ts";
import type { Checksum } from "../store/store.ts";
import { type AppDeps, getCluster } from "./deps.ts";

const repairResponse = z.object({
  state: z
    .enum(["idle", "needed", "unknown"])
    .describe("needed: a member's state differs; unknown: no members were compared"),
  detail: z.string(),
  procedure: z.array(z.string()).describe("Repair steps, in order. Empty if no repair is needed"),
  integrity: integrityResponse.nullable(),
  index: z
    .object({
      node_id: z.string(),
      state: z.enum(["running", "completed", "failed"]),
      checked: z.int().optional().describe("Number of documents compared with the store"),
      repaired: z.int().optional().describe("Number of documents that differed"),
      error: z.string().optional(),
    })
    .optional()
    .describe("The latest repair of this node's search index, if it has one"),
  automatic_repair: z
    .object({
      detail: z.string(),
      checked: z.int().describe("Number of documents that the leader has checked"),
      total: z.int().nullable().describe("Estimated number of documents. Null while the repair is not running"),
    })
    .optional()
    .describe("The repair of the cluster's search index after a crash, until it has completed"),
});

const recoveryResponse = z.object({
  recovered: z.literal(false).describe("Always false: this request never forces a single-member cluster"),
  detail: z.string(),
  quorum: quorumResponse,
  procedure: z.array(z.string()).describe("Recovery steps, in order"),
});

/** A check reads the entire state of every member, so a consistent result is cached for this long. */
const integrityCacheMs = 10_000;

export function repairRoutes(parent: FastifyInstance, deps: AppDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  // A checksum reads all data, so concurrent requests share one computation.
  let running: Promise<Checksum> | undefined;
  let index: z.input<typeof repairResponse>["index"];
  // The repair reads all documents, so it continues after the response.
  const startIndexRepair = (acceptPartialData: boolean): void => {
    const node = { node_id: deps.identity.nodeId };
    const repair = deps.slot.workload.repairIndex?.(acceptPartialData);
    if (repair === undefined) return;
    index = { ...node, state: "running" };
    repair.then(
      (result) => (index = { ...node, state: "completed", ...result }),
      (error: unknown) => (index = { ...node, state: "failed", error: (error as Error).message }),
    );
  };
  app.get(
    "/api/health/state_checksum",
    {
      schema: {
        tags: ["health"],
        summary: "Get the checksum and revision of this node's state",
        description: "GET /api/v1/cluster/integrity compares all members at one revision.",
        response: { 200: checksumResponse, ...problemResponses(409, 503) },
      },
    },
    async () => {
      const { engine } = getCluster(deps);
      if (engine === "etcd" && ((await deps.store.status()).sizeBytes ?? 0) > maxHashedBytes) {
        throw new ApiProblem("conflict", `${tooLargeToHash}; POST /admin/cluster/repair compares the members anyway`);
      }
      running ??= deps.store.checksum().finally(() => {
        running = undefined;
      });
      return { ...(await running), node_id: deps.identity.nodeId, engine };
    },
  );
  app.get(
    "/api/v1/cluster/integrity",
    {
      schema: {
        tags: ["cluster"],
        summary: "Check that all members have the same state",
        description:
          "Compares etcd's HashKV of every member at one revision. A consistent result is cached for 10 s. Above 2 GiB, the status is unknown unless etcd reports corruption.",
        response: { 200: integrityResponse, ...problemResponses(503) },
      },
    },
    async () => {
      const { integrity } = getCluster(deps);
      const { last } = integrity;
      // Other results are not cached, because an operator who repairs a member verifies the repair here.
      const fresh = last?.status === "consistent" && deps.now() - last.checkedAt.getTime() < integrityCacheMs;
      return integrityBody(fresh ? last : await integrity.check());
    },
  );
  app.post(
    "/admin/cluster/repair",
    {
      schema: {
        tags: ["admin"],
        summary: "Compare all members and get repair steps",
        description:
          "This request overwrites nothing, but writes wait while the members hash their state. To repair a member that differs, replace it, so that it copies the state from the others. If the node that receives the request has a search index, it also repairs that index from the store.",
        body: z
          .strictObject({
            repair_type: z.enum(["full_sync"], "must be full_sync").default("full_sync"),
            accept_partial_data: z
              .boolean()
              .optional()
              .describe("If the node has a search index, allow searches of the collections that have lost a shard"),
          })
          .nullish(),
        response: { 200: repairResponse, ...problemResponses(400, 401, 403, 415, 503) },
      },
    },
    async ({ body }) => {
      startIndexRepair(body?.accept_partial_data === true);
      return { ...repairBody(await getCluster(deps).integrity.check(true)), index };
    },
  );
  app.get(
    "/admin/cluster/repair-status",
    {
      schema: {
        tags: ["admin"],
        summary: "Get the result of the latest member comparison",
        response: { 200: repairResponse, ...problemResponses(401, 403, 503) },
      },
    },
    () => {
      const limitation = deps.slot.workload.limitation?.();
      const automatic = limitation?.repair && { detail: limitation.reason, ...limitation.repair };
      return { ...repairBody(getCluster(deps).integrity.last), index, automatic_repair: automatic };
    },
  );
  app.post(
    "/admin/cluster/force-recovery",
    {
      schema: {
        tags: ["admin"],
        summary: "Get the recovery procedure for a lost quorum",
        description:
          "Responds with 409 if the cluster has a quorum. Otherwise it returns the procedure and changes nothing. Forcing a single-member cluster loses writes that only the other members have, and causes a split brain if they are still running, so an operator must do it on the hosts.",
        body: z
          .strictObject({ recovery_mode: z.enum(["single_node"], "must be single_node").default("single_node") })
          .nullish(),
        response: { 200: recoveryResponse, ...problemResponses(400, 401, 403, 409, 415, 503) },
      },
    },
    async () => recoveryBody(await getCluster(deps).pollMembers(), deps.config.current.storage.dataDir),
  );
}

function integrityBody(report: IntegrityReport): z.input<typeof integrityResponse> {
  return {
    status: report.status,
    reason: report.reason,
    checked_at: report.checkedAt.toISOString(),
    revision: report.revision,
    differing: [...report.differing],
    members: report.members.map(({ name, state, hash, compactRevision, error }) => ({
      node_id: name,
      state,
      hash: hash === null ? null : hash.toString(16).padStart(8, "0"),
      compact_revision: compactRevision,
      error,
    })),
  };
}

/** @param report the latest report; null before the first check */
function repairBody(report: IntegrityReport | null): z.input<typeof repairResponse> {
  if (report === null) {
    const detail =
      "the members have not been compared since this node started; POST /admin/cluster/repair compares them";
    return { state: "unknown", detail, procedure: [], integrity: null };
  }
  const integrity = integrityBody(report);
  if (report.status === "unknown") {
    return { state: "unknown", detail: report.reason ?? "no members could be compared", procedure: [], integrity };
  }
  if (report.status === "consistent") {
    const detail = `the compared members have the same state${report.reason === null ? "" : `; ${report.reason}`}`;
    return { state: "idle", detail, procedure: [], integrity };
  }
  const agree = report.members.some(({ state }) => state === "equal");
  return {
    state: "needed",
    detail: report.reason ?? "the members have different states",
    procedure: agree ? report.differing.flatMap(replaceSteps) : noMajoritySteps,
    integrity,
  };
}

/** Returns the steps that remove the member, move its data aside and rejoin it empty. */
function replaceSteps(name: string): string[] {
  return [
    `on the host of ${name}, run quorumkit-node recover corrupted --config node.yaml --node ${name} --yes (removes the member, moves its data aside, and rejoins it with the state of the others)`,
    "poll GET /admin/cluster/sync-status until in_sync is true, then check GET /api/v1/cluster/integrity",
  ];
}

const noMajoritySteps = [
  "no majority agrees, so no member is known to be correct: stop all writers, and copy every member's data directory",
  "inspect the data to find the correct member, or restore the latest backup: quorumkit-node restore-data --config node.yaml --backup-id latest",
  "on the host of each other member, run quorumkit-node recover replace --config node.yaml --node <its id> --force --yes",
];

/**
 * Returns the recovery procedure without running it.
 * @throws ApiProblem `conflict` if there is a quorum
 */
function recoveryBody(poll: MemberStatusPoll, dataDirectory: string): z.input<typeof recoveryResponse> {
  const { quorum, reports } = poll;
  if (quorum.ok) {
    const detail = `${quorum.healthy} of ${quorum.voters} voters are healthy: the cluster has a quorum, so recovery would only lose data. Replace lost members with POST /admin/cluster/replace-node`;
    throw new ApiProblem("conflict", detail, { members: { quorum } });
  }
  const voters = reports.filter(({ member }) => !member.learner);
  const unreachable = voters.filter(({ reachable }) => !reachable);
  const getNames = (subset: typeof reports) => subset.map(({ member }) => getMemberName(member));
  const { count, among: missing } = computeQuorumShortfall(getNames(voters), getNames(unreachable));
  const newest = reports.reduce<(typeof reports)[number] | undefined>(
    (best, report) => ((report.raftIndex ?? -1) > (best?.raftIndex ?? -1) ? report : best),
    undefined,
  );
  const survivor =
    newest === undefined
      ? "the one for which quorumkit-node recover inspect shows the highest term and index"
      : getMemberName(newest.member);
  const procedure = [
    `bring back ${count} of ${missing.join(", ")} with their data: the quorum returns automatically and nothing is lost. Continue only if those members are permanently lost`,
    "stop every node of the cluster, including the unreachable ones: none of them may come back later with its old data",
    `the member with the longest log is ${survivor}; on its host, run quorumkit-node recover force-single --config node.yaml --yes (copies ${dataDirectory} first; fails if other members respond). If several members still have their data, first run quorumkit-node recover inspect on each, and use the one with the highest term and index`,
    "on the host of every other node, run quorumkit-node recover replace --config node.yaml --node <its id> --yes (moves its data aside and rejoins it empty)",
    "if no member has its data, run quorumkit-node restore-data --config node.yaml --backup-id latest on one host, then rejoin the others as in the previous step",
    "check GET /api/v1/cluster/integrity, and compare the data with your clients' records: acknowledged writes that only the lost members had are gone",
  ];
  const detail = `the quorum is lost: ${quorum.healthy} of ${quorum.voters} voters are healthy and ${quorum.needed} are needed (${missing.join(", ")} missing). This request never forces a single-member cluster, and nothing was changed. Follow the steps in procedure`;
  return { recovered: false, detail, quorum, procedure };
}
