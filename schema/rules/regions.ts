/** Validation rules for regions and for options that refer to them. */
import type { ClusterSpec } from "../cluster-spec.ts";
import { parseDuration } from "../kit/duration.ts";
import { valueAt } from "../kit/problems.ts";
import { workloads } from "../workloads/index.ts";
import { type Rule, violationIf } from "./rule.ts";

/** Paths of the options that hold lists of region names. */
const regionOptions = workloads.flatMap((workload) => workload.regionOptions ?? []);

export const regionsRules: readonly Rule<ClusterSpec>[] = [
  {
    id: "unique-regions",
    severity: "error",
    description: "Region names must be unique.",
    reads: ["regions.list"],
    check: ({ regions: { list } }) =>
      list.flatMap(({ name }, index) =>
        violationIf(list.findIndex((region) => region.name === name) !== index, {
          path: `regions.list.${index}.name`,
          message: `there are two regions named ${JSON.stringify(name)}`,
          want: "a unique name",
        }),
      ),
    counterexample: { regions: { list: [{ name: "us-east-1", role: "primary" }, { name: "us-east-1" }] } },
  },
  {
    id: "one-primary-region",
    severity: "error",
    description: "Exactly one region in regions.list must be the primary.",
    reads: ["regions.list"],
    check: ({ regions: { list } }) => {
      const primaries = list.filter(({ role }) => role === "primary").length;
      return violationIf(list.length > 0 && primaries !== 1, {
        path: "regions.list",
        message: `exactly one region must be the primary, not ${primaries === 0 ? "zero" : String(primaries)}`,
        want: "one region with role: primary",
      });
    },
    counterexample: { regions: { list: [{ name: "us-east-1" }, { name: "eu-west-1" }] } },
  },
  {
    id: "named-regions-exist",
    severity: "error",
    description: "If regions.list is set, it must include every region that placement options refer to.",
    reads: ["regions.list", ...regionOptions],
    check: (spec) => {
      const known = spec.regions.list.map(({ name }) => name);
      return known.length === 0
        ? []
        : regionOptions.flatMap((path) =>
            ((valueAt(spec, path.split(".")) ?? []) as string[]).flatMap((name, index) =>
              violationIf(!known.includes(name), {
                path: `${path}.${index}`,
                message: `there is no region ${JSON.stringify(name)} in regions.list`,
                want: `one of ${known.join(", ")}`,
              }),
            ),
          );
    },
    counterexample: {
      regions: { list: [{ name: "us-east-1", role: "primary" }] },
      artifacts: { placement: { specific_regions: ["eu-west-1"] } },
    },
  },
  {
    id: "geographic-balancing-needs-locations",
    severity: "error",
    description: "Geographic balancing requires at least two regions, each with a location.",
    reads: ["regions.list", "loadBalancer.geographic.enabled"],
    check: ({ regions: { list }, loadBalancer: { geographic } }) => {
      if (!geographic.enabled) return [];
      if (list.length < 2) {
        return [
          {
            path: "loadBalancer.geographic.enabled",
            message: "geographic balancing requires at least two regions",
            want: "false, or two regions in regions.list",
          },
        ];
      }
      return list.flatMap((region, index) =>
        violationIf(region.location === undefined, {
          path: `regions.list.${index}.location`,
          message: "geographic balancing requires the location of each region",
          want: "latitude and longitude",
        }),
      );
    },
    counterexample: { load_balancer: { geographic: { enabled: true } } },
  },
  {
    id: "public-regions-need-mutual-tls",
    severity: "error",
    description: "Regions that are reached over the internet require mutual TLS.",
    reads: ["regions.list", "regions.connectivity"],
    check: ({ regions: { list, connectivity } }) =>
      violationIf(
        !connectivity.mutualTls && !connectivity.vpnTunnels && list.some(({ exposure }) => exposure === "public"),
        {
          path: "regions.connectivity.mutualTls",
          message: "without mutual TLS, any host on the internet can impersonate a region",
          want: "true, or VPN tunnels, or private exposure of every region",
        },
      ),
    counterexample: {
      regions: {
        list: [{ name: "us-east-1", role: "primary", exposure: "public" }],
        connectivity: { mutual_tls: false },
      },
    },
  },
  {
    id: "replication-lag-within-rpo",
    severity: "error",
    description:
      "replication_lag_threshold must not exceed rpo_target, so that the alert fires before the RPO is at risk.",
    reads: ["regions.disasterRecovery"],
    check: ({ regions: { disasterRecovery } }) =>
      violationIf(parseDuration(disasterRecovery.replicationLagThreshold) > parseDuration(disasterRecovery.rpoTarget), {
        path: "regions.disasterRecovery.replicationLagThreshold",
        message: "replication_lag_threshold must be at most rpo_target",
        want: `at most ${disasterRecovery.rpoTarget} (regions.disaster_recovery.rpo_target)`,
      }),
    counterexample: { regions: { disaster_recovery: { replication_lag_threshold: "10m" } } },
  },
];
