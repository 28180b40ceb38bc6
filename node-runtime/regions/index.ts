/** Assembles standby mode. Only nodes in that mode load this module. */
import { nodeMetrics } from "@quorumkit/schema";
import { Loop } from "../common/loop.ts";
import { isDue } from "../common/schedule.ts";
import type { LiveConfig } from "../config/live-config.ts";
import { type Metrics, oncePerScrape, type Unlabelled } from "../metrics/metrics.ts";
import type { Store } from "../store/store.ts";
import { readPem } from "../tls/material.ts";
import { liveSettings } from "../workloads/live-settings.ts";
import type { RegionDownload } from "../workloads/workload.ts";
import { RegionHttpClient } from "./http-client.ts";
import { fencedStore } from "./fenced-store.ts";
import { createMarkers } from "./markers.ts";
import type { Overview } from "./schemas.ts";
import { createRemoteRegions } from "./remote-regions.ts";
import { runFailoverDrill } from "./procedures.ts";
import { Region, type RegionDeps } from "./region.ts";
import { getRegionSettings } from "./settings.ts";
import { createWitnesses } from "./witnesses.ts";

export interface Regions {
  readonly region: Region;
  /** The fenced store that clients use. */
  readonly store: Store;
  overview(): Promise<Overview>;
  /** One for each other region. */
  downloads(signal: AbortSignal): RegionDownload[];
  /** Waits briefly for the witnesses, so that a node of the primary accepts writes as soon as it is ready. */
  start(): Promise<void>;
  close(): Promise<void>;
}

interface RegionsDeps extends Required<Pick<RegionDeps, "store" | "log" | "isLeader" | "beforeReplication">> {
  config: LiveConfig;
  metrics: Metrics;
  now: () => number;
}

const drillPollMilliseconds = 10_000;
const probeMilliseconds = 5_000;
const markerMilliseconds = 3_600_000;

export async function createRegions(deps: RegionsDeps): Promise<Regions> {
  const { config, store, metrics, now } = deps;
  const settings = liveSettings(() => config.current, getRegionSettings);
  const { caFile } = settings();
  const client = new RegionHttpClient(
    caFile === undefined ? undefined : String(await readPem("multi_region.ca_file", caFile)),
    config.current.network,
  );
  const region = new Region({
    ...deps,
    settings,
    clock: () => ({ steady: performance.now(), wall: now() }),
    markers: createMarkers(() => config.current),
    others: createRemoteRegions(client, settings, () => config.credentials.adminToken),
    witnesses: createWitnesses(client, settings),
  });
  registerGauges(metrics, region);
  let drills: Loop | undefined;
  let probes: Loop | undefined;
  let marker: Loop | undefined;
  return {
    region,
    store: fencedStore(store, region.roleTracker),
    overview: () => getOverview(region),
    downloads: (signal) =>
      settings()
        .regions.filter(({ name }) => name !== settings().region)
        .map(
          ({ name }) =>
            (path) =>
              region.deps.others.download(name, path, signal),
        ),
    start: async () => {
      marker = writeMarker(region);
      await region.start();
      drills = drillOnSchedule(region, new Date(now()));
      probes = startProbes(metrics, region);
    },
    close: async () => {
      // An unreachable bucket must not delay the shutdown.
      void marker?.close();
      await Promise.all([client.close(), drills?.close(), probes?.close(), region.close()]);
    },
  };
}

/** Repeats, in case the bucket has changed or the marker was deleted. */
function writeMarker({ deps: { markers, log } }: Region): Loop {
  return new Loop({
    round: () => markers.write().then(() => markerMilliseconds),
    onError: (error, consecutiveFailures) => {
      if (consecutiveFailures === 1)
        log.warn({ reason: (error as Error).message }, "cannot write this region's marker to its backup bucket");
    },
    backoffMilliseconds: { initial: 1_000, max: 60_000 },
  });
}

/** A drill stops writes, so a missed drill is skipped rather than run at an unscheduled time. */
function drillOnSchedule(region: Region, started: Date): Loop {
  const { witnesses, settings, isLeader, clock, log } = region.deps;
  let lastCheck = started;
  return new Loop({
    round: async () => {
      const since = lastCheck;
      const now = new Date(clock().wall);
      lastCheck = now;
      region.drill = (await witnesses.drill.read()).value;
      const { drillSchedule: schedule } = settings();
      const last = new Date(Math.max(since.getTime(), Date.parse(region.drill?.at ?? "") || 0));
      if (
        schedule !== undefined &&
        isDue(schedule, last, now) &&
        isLeader() &&
        region.roleTracker.primaryRevision() !== undefined
      ) {
        runFailoverDrill(region, (step) => {
          log.info({ step }, "failover drill");
        }).catch((error: unknown) => {
          log.error({ reason: (error as Error).message }, "the failover drill failed");
        });
      }
      return drillPollMilliseconds;
    },
    // The lease loop already reports unreachable witnesses.
    onError: () => undefined,
    backoffMilliseconds: { initial: 1_000, max: drillPollMilliseconds },
  });
}

async function getOverview(region: Region): Promise<Overview> {
  const { settings, others, clock, witnesses } = region.deps;
  const { region: own, regions, primary, automated, rto, rpo } = settings();
  const queryRegion = async ({ name, url }: (typeof regions)[number]): Promise<Overview["regions"][number]> => {
    const empty = { name, url, status: null, error: null, round_trip_ms: null, clock_lead_ms: null };
    try {
      if (name === own) return { ...empty, status: await region.status() };
      // The first request only sets up the connection.
      await others.status(name);
      const sentAt = clock();
      const status = await others.status(name);
      const took = clock().steady - sentAt.steady;
      const clockOffset = status.time - sentAt.wall - took / 2;
      return { ...empty, status, round_trip_ms: Math.round(took), clock_lead_ms: Math.round(clockOffset) };
    } catch (error) {
      return { ...empty, error: (error as Error).message };
    }
  };
  const latest = witnesses.drill.read().then(
    ({ value }) => value,
    () => region.drill,
  );
  const all = await Promise.all(regions.map(queryRegion));
  const statuses = all.flatMap(({ status }) => status ?? []);
  return {
    first_primary: primary,
    automated_failover: automated,
    failover_armed: statuses.some((status) => status.failover_armed) && !statuses.some(({ alone }) => alone),
    rto_target_seconds: rto / 1000,
    rpo_target_seconds: rpo / 1000,
    regions: all,
    drill: await latest,
  };
}

function registerGauges(metrics: Metrics, region: Region): void {
  const { roleTracker } = region;
  const { settings, clock } = region.deps;
  type Value = number | boolean | null | undefined;
  const gauge = (definition: Unlabelled<"gauge">, getValue: () => Value | Promise<Value>): void => {
    metrics.gauge(definition, async (series) => {
      const value = await getValue();
      if (value === null || value === undefined) series.remove();
      else series.set(Number(value));
    });
  };
  gauge(nodeMetrics.regionPrimary, () => roleTracker.primaryRevision() !== undefined);
  gauge(nodeMetrics.regionEpoch, () => roleTracker.record?.epoch ?? 0);
  gauge(nodeMetrics.regionWitnessed, () => roleTracker.failure === undefined);
  gauge(nodeMetrics.regionPrimaryAlone, () => roleTracker.soloPrimary !== undefined);
  gauge(nodeMetrics.regionPrimaryAlive, () => roleTracker.primaryAlive);
  const status = oncePerScrape(() => region.status().catch(() => undefined));
  gauge(nodeMetrics.regionLag, async () => (await status())?.lag_seconds ?? Number.POSITIVE_INFINITY);
  gauge(nodeMetrics.regionSetAside, async () => (await status())?.set_aside);
  gauge(nodeMetrics.regionLagThreshold, () => settings().lagThreshold / 1000);
  gauge(nodeMetrics.regionRtoTarget, () => settings().rto / 1000);
  gauge(nodeMetrics.regionRpoTarget, () => settings().rpo / 1000);
  gauge(nodeMetrics.regionDrillLastRun, () => region.drill && Date.parse(region.drill.at) / 1000);
  gauge(nodeMetrics.regionDrillSucceeded, () => {
    const { drill: latest } = region;
    // A drill whose node died never finishes.
    const overdue = latest !== null && clock().wall - Date.parse(latest.at) > 3 * Math.max(settings().rto, 60_000);
    return latest?.ok ?? (overdue ? false : null);
  });
  gauge(nodeMetrics.regionDrillRecoveryTime, () => region.drill?.rto_seconds);
  gauge(nodeMetrics.regionDrillRecoveryPoint, () => region.drill?.rpo_seconds);
}

/**
 * Probes the witnesses and the other regions for metrics. A region's Prometheus scrapes only that region's nodes, so they
 * must report everything else.
 * It probes in the background, so that an unreachable region does not delay a scrape.
 */
function startProbes(metrics: Metrics, region: Region): Loop {
  const { witnesses, others, log } = region.deps;
  const witnessUp = metrics.gauge(nodeMetrics.regionWitnessUp);
  const primaries = metrics.gauge(nodeMetrics.regionPrimaries);
  return new Loop({
    round: async () => {
      const [reachable, statuses] = await Promise.all([witnesses.probe(), others.statuses()]);
      // A reload may have changed the list of witnesses.
      witnessUp.reset();
      for (const { url, up } of reachable) witnessUp.set({ witness: url }, Number(up));
      // A deposed primary keeps its role until it reaches the witnesses, but it rejects writes and is harmless.
      const own = region.roleTracker.primaryRevision() === undefined ? 0 : 1;
      primaries.set(own + statuses.filter(({ writable }) => writable).length);
      return probeMilliseconds;
    },
    onError: (error) => {
      log.warn({ reason: (error as Error).message }, "probing the witnesses and the other regions failed");
    },
  });
}
