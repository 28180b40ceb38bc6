/** Startup, readiness and liveness probes for orchestrators and load balancers. They respond in every phase. */
import { readyResponse, healthResponse } from "@quorumkit/schema/internal/node-api/node.ts";
import { describeBacklog, hasAllCopies, toRedundancyReport } from "@quorumkit/schema/internal/redundancy.ts";
import { engineOfNode } from "@quorumkit/schema";
import * as z from "zod";
import { isLastResort } from "../cluster/membership/member-views.ts";
import { readProgress } from "../common/progress.ts";
import { type App, type AppDeps, getCluster, getRedundancy } from "./deps.ts";
import { evaluateReadiness, evaluateLiveness } from "./health-evaluation.ts";
import { uptimeSeconds } from "./shared.ts";

const startupResponse = z.object({ started: z.boolean(), phase: z.string(), reasons: z.array(z.string()) });

const readyQuery = z.object({
  copies: z
    .enum(["all"])
    .optional()
    .describe("Also respond with 503 while this member is missing copies, unless no other member can serve instead"),
});

const config = { always: true, access: "public" } as const;
const tags = ["probes"];

export function probeRoutes(app: App, deps: AppDeps): void {
  const { state, identity } = deps;
  app.get(
    "/api/v1/startup",
    {
      config,
      schema: {
        tags,
        summary: "Startup probe",
        response: { 200: startupResponse, 503: startupResponse },
      },
    },
    async (_request, reply) => {
      const body = { started: state.started, phase: state.phase, reasons: [...state.reasons] };
      return reply.code(state.started ? 200 : 503).send(body);
    },
  );
  app.get(
    "/api/v1/ready",
    {
      config,
      schema: {
        tags,
        summary: "Readiness probe",
        description:
          "Responds with 503 while the node is starting or draining, or if it cannot write but other nodes could. Available before the store is open.",
        querystring: readyQuery,
        response: { 200: readyResponse, 503: readyResponse },
      },
    },
    async ({ query }, reply) => {
      let { ready, reasons } = await evaluateReadiness(deps);
      const own = getRedundancy(deps);
      // This route is unauthenticated, and the reason may name a bucket or a collection.
      const redundancy = own && { ...own, reason: undefined };
      if (ready && query.copies === "all" && !hasAllCopies(redundancy)) {
        ready = isLastResort(identity.nodeId, getCluster(deps).nodesWithRedundancy());
        reasons = reasons.concat(describeBacklog(identity.nodeId, redundancy) ?? []);
      }
      const { checksum, generation, lastReload: last } = deps.config;
      // After the config, so that a reload is never reported without the rotation that it has started.
      const { passwordId, pending } = await deps.backups.passwordRotation.status();
      return reply
        .code(ready ? 200 : 503)
        .header("cache-control", "no-store")
        .send({
          ready,
          node_id: identity.nodeId,
          system: identity.system,
          engine: engineOfNode(deps.config.current),
          reasons,
          waiting_for_members: state.waitingForMembers,
          ...(state.started ? {} : { progress: readProgress() }),
          handing_over: [...deps.keys.pendingRotations, ...pending],
          backup_password_id: passwordId,
          redundancy: toRedundancyReport(redundancy),
          data: state.data,
          ...getLeadership(deps),
          config: {
            checksum,
            generation,
            last_reload: last === null ? null : { ok: last.ok, at: last.at.toISOString() },
          },
          started_at: identity.startedAt.toISOString(),
          version: identity.version,
        });
    },
  );
  app.get(
    "/api/v1/health",
    {
      config,
      schema: {
        tags,
        summary: "Liveness probe",
        description:
          "Responds with 503 only if the node needs a restart: the event loop is stuck, or the store has closed.",
        response: { 200: healthResponse, 503: healthResponse },
      },
    },
    async (_request, reply) => {
      const { alive, status, reasons } = await evaluateLiveness(deps);
      return reply
        .code(alive ? 200 : 503)
        .header("cache-control", "no-store")
        .send({ status, node_id: identity.nodeId, uptime_seconds: uptimeSeconds(deps), reasons });
    },
  );
}

/** Returns the leader as this node sees it. Load balancers read it without a credential to route writes. */
function getLeadership(deps: AppDeps): { leader: string | null; term: number } {
  if (deps.cluster !== undefined && deps.cluster.current === undefined) return { leader: null, term: 0 };
  const { leader, term } = getCluster(deps).raftStatus();
  return { leader, term };
}
