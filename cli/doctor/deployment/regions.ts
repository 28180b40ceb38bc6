/** Checks the links between standby regions, their replication, and whether regional failover is armed. */
import { overviewSchema, regionStatusSchema } from "@quorumkit/schema/internal/node-api/regions.ts";
import { type ClusterSpec, parseDuration } from "@quorumkit/schema";
import * as z from "zod";
import { docsPath } from "../../docs.ts";
import { count } from "../../options.ts";
import type { Finding } from "../checks.ts";
import { describeError, type Endpoint, getHost } from "./client.ts";
import { type CheckContext, formatAge, notChecked, peeringFix } from "./context.ts";
import { getTrustedCas, isClusterInternal } from "./endpoints.ts";
import type { DeployedCluster } from "./state.ts";
import { checkWrite, writeCheck } from "./write-probe.ts";

/** A later release may add a role. */
const statusFields = regionStatusSchema.extend({ role: z.string() }).nullable();
const overviewFields = overviewSchema.extend({
  regions: z.array(overviewSchema.shape.regions.element.extend({ url: z.url(), status: statusFields })),
});

/** All regions, as one of them sees them. */
export type Overview = z.output<typeof overviewFields>;

/** The same limit as that of `quorumkit regions status`, in milliseconds. */
const maxClockOffset = 5_000;
const maxReplicationWait = 60_000;

export function fetchOverview(endpoint: Endpoint, { client }: CheckContext): Promise<Overview> {
  return client.json(endpoint, "/api/v1/regions", overviewFields, { slow: true });
}

/** Whether the first region serves without the witnesses, because the other regions do not exist yet. */
export function isAlone({ regions }: Overview): boolean {
  return regions.some(({ status }) => status?.alone);
}

/** Checks the links as each region sees them, and then a write that this region reads back. */
export async function* examineRegions(
  overview: Overview,
  own: Endpoint,
  cluster: DeployedCluster,
  context: CheckContext,
): AsyncGenerator<Finding> {
  const { here = "", disasterRecovery } = cluster.spec.regions;
  yield checkPrimary(overview);
  yield checkLinks(overview, here, isAlone(overview));
  const reachable = new Map([[here, own]]);
  // This region's nodes have already authenticated to each region with a status, using the same token and URL.
  for (const { name, url } of overview.regions.filter((region) => region.name !== here && region.status !== null)) {
    if (isClusterInternal(cluster, getHost(url))) {
      yield notChecked(
        "Region links",
        `the endpoint of ${name} resolves only inside Kubernetes`,
        `run doctor for ${name}'s stack`,
      );
      continue;
    }
    const endpoint = { url, ca: getTrustedCas(cluster, context), token: own.token };
    try {
      yield checkLinks(await fetchOverview(endpoint, context), name, isAlone(overview));
      reachable.set(name, endpoint);
    } catch (error) {
      const fix = `run doctor for ${name}'s stack. If its endpoint is private, run doctor inside the VPC`;
      yield notChecked("Region links", `this host cannot query ${name} at ${url}: ${describeError(error)}`, fix);
    }
  }
  yield* checkReplication(overview, cluster.spec);
  yield checkFailover(overview);

  const primary = overview.regions.find(({ status }) => status?.writable)?.name;
  const writer = primary === undefined ? undefined : reachable.get(primary);
  if (primary === undefined || writer === undefined) {
    yield notChecked(
      writeCheck,
      primary === undefined ? "there is no primary" : `this host cannot reach the primary ${primary}`,
    );
    return;
  }
  const timeout = Math.min(
    Math.max(parseDuration(disasterRecovery.replicationLagThreshold), 5_000),
    maxReplicationWait,
  );
  yield* await checkWrite(
    writer,
    context,
    primary === here ? undefined : { endpoint: own, region: here, primary, timeout },
  );
}

export function checkPrimary({ regions }: Overview): Finding {
  const name = "Primary";
  const primaries = regions.filter(({ status }) => status?.writable).map((region) => region.name);
  if (primaries.length === 1) return { name, state: "ok", found: `${primaries.join("")} accepts writes` };
  if (primaries.length > 1) {
    const fix = `see ${docsPath("runbooks/RegionMultiplePrimaries.md")}`;
    return { name, state: "failed", found: `split brain: ${primaries.join(" and ")} each accept writes`, fix };
  }
  const fix = `see ${docsPath("runbooks/RegionNoPrimary.md")}`;
  return { name, state: "failed", found: "no reachable region accepts writes", fix };
}

/** Evaluates what the region `from` reaches. */
export function checkLinks({ regions }: Overview, from: string, alone: boolean): Finding {
  const name = "Region links";
  const own = regions.find((region) => region.name === from)?.status;
  const others = regions.filter((region) => region.name !== from);
  const unreachable = [
    ...others
      .filter(({ status }) => status === null)
      .map((region) => `${region.name} (${region.error ?? "no status"})`),
    ...(own?.witnessed === true ? [] : ["a quorum of witnesses"]),
  ];
  if (unreachable.length === 0) {
    const reached = others.map((region) => `${region.name} (${region.round_trip_ms ?? "?"} ms)`);
    return { name, state: "ok", found: `${from} reaches ${[...reached, "a quorum of witnesses"].join(", ")}` };
  }
  const found = `${from} cannot reach ${unreachable.join(", ")}`;
  return { name, state: alone ? "warning" : "failed", found, fix: peeringFix };
}

/** Evaluates each reachable region's own status. */
export function checkReplication(overview: Overview, { regions }: Pick<ClusterSpec, "regions">): Finding[] {
  const name = "Replication";
  const threshold = regions.disasterRecovery.replicationLagThreshold;
  return overview.regions.flatMap(({ name: region, status, clock_lead_ms: offset }) => {
    if (status === null) return [];
    const { writable, lag_seconds: lag, reason, set_aside: unreplicated } = status;
    const findings: Finding[] = [];
    if (!writable) {
      const progress = lag === null ? "has no complete copy of the data" : `lags by ${formatAge(lag * 1000)}`;
      const found = `${region} ${progress}${formatReason(reason)}`;
      const fix = `the limit is ${threshold}; see ${docsPath("runbooks/RegionLagging.md")}`;
      const isHealthy = reason === null && lag !== null && lag * 1000 <= parseDuration(threshold);
      findings.push(isHealthy ? { name, state: "ok", found } : { name, state: "failed", found, fix });
    } else if (reason !== null && !status.alone) {
      findings.push({
        name,
        state: "failed",
        found: `${region} accepts writes${formatReason(reason)}`,
        fix: peeringFix,
      });
    }
    if (Math.abs(offset ?? 0) > maxClockOffset) {
      const found = `the clock of ${region} is off by ${formatAge(Math.abs(offset ?? 0))}, which distorts the lag`;
      findings.push({ name, state: "failed", found, fix: "synchronize the clocks with NTP" });
    }
    if (unreplicated > 0) {
      const found = `${region} has ${count(unreplicated, "unreplicated write")} from a failover`;
      findings.push({
        name,
        state: "warning",
        found,
        fix: `review them: quorumkit regions set-aside --region ${region}`,
      });
    }
    return findings;
  });
}

export function checkFailover(overview: Overview): Finding {
  const name = "Regional failover";
  const first = overview.regions.find(({ status }) => status?.alone);
  if (first !== undefined) {
    const found = `not armed: ${first.name} serves alone${formatReason(first.status?.reason)}`;
    return { name, state: "warning", found, fix: "deploy the other regions, then run doctor again" };
  }
  if (!overview.automated_failover) {
    const fix = "if the primary is lost, run quorumkit regions fail-over";
    return { name, state: "warning", found: "manual only, because automated_failover is false", fix };
  }
  const hasCandidate = overview.regions.some(
    ({ status }) =>
      status?.role === "standby" && status.witnessed && (status.lag_seconds ?? Infinity) <= overview.rpo_target_seconds,
  );
  if (hasCandidate && overview.failover_armed) return { name, state: "ok", found: "armed" };
  const reason = hasCandidate ? "" : ": no reachable standby has a copy within rpo_target and reaches the witnesses";
  return { name, state: "failed", found: `not armed${reason}`, fix: "repair the region links and the replication" };
}

function formatReason(reason: string | null | undefined): string {
  return typeof reason === "string" ? ` (${reason})` : "";
}
