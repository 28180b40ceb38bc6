/** Validation rules for regions and for options that refer to them. */
import type { ClusterSpec } from "../cluster-spec.ts";
import { parseDuration } from "../kit/duration.ts";
import { valueAt } from "../kit/problems.ts";
import { workloads } from "../workloads/index.ts";
import { checkUnique, type Rule, violationIf } from "./rule.ts";

/** Paths of the options that hold lists of region names. */
const regionOptions = workloads.flatMap((workload) => workload.regionOptions ?? []);

export const regionsRules: readonly Rule<ClusterSpec>[] = [
  {
    id: "unique-regions",
    severity: "error",
    description: "Region names must be unique.",
    reads: ["regions.list"],
    check: ({ regions: { list } }) =>
      checkUnique("regions.list", list, "name", (name) => `there are two regions named ${name}`),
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
    description: "Geographic balancing requires at least two regions, and a location for each one that stores data.",
    reads: ["regions.list", "loadBalancer.geographic.enabled"],
    check: ({ regions: { list }, loadBalancer: { geographic } }) => {
      if (!geographic.enabled) return [];
      if (list.length < 2) {
        const message = "geographic balancing requires at least two regions";
        return [{ path: "loadBalancer.geographic.enabled", message, want: "false, or two regions in regions.list" }];
      }
      return list.flatMap((region, index) =>
        violationIf(region.location === undefined && region.role !== "witness", {
          path: `regions.list.${index}.location`,
          message: "geographic balancing requires the location of each region",
          want: "latitude and longitude",
        }),
      );
    },
    counterexample: {
      load_balancer: { geographic: { enabled: true } },
      regions: { dns: { host: "orders.example.com", read_host: "read.orders.example.com" } },
    },
  },
  {
    id: "geographic-routing-needs-read-host",
    severity: "warning",
    description:
      "Locations and capacities apply only with geographic routing, which applies only to regions.dns.read_host.",
    reads: ["regions.list", "regions.dns", "loadBalancer.geographic.enabled"],
    check: ({ regions: { list, dns }, loadBalancer: { geographic } }) => {
      if (geographic.enabled) {
        return violationIf(dns?.readHost === undefined, {
          path: "loadBalancer.geographic.enabled",
          message: "geographic routing has no effect without regions.dns.read_host",
          want: "a DNS name for reads in regions.dns.read_host, or false",
        });
      }
      const isSet = list.some(({ location, capacity }) => (location ?? capacity.requests) !== undefined);
      return violationIf(isSet, {
        path: "loadBalancer.geographic.enabled",
        message: "location and capacity.requests in regions.list have no effect without geographic routing",
        want: "true, or no location and capacity",
      });
    },
    counterexample: { regions: { list: [{ name: "us-east-1", role: "primary", capacity: { requests: 1_000 } }] } },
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
