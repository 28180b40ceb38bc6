/** Validation rules for a multi-region cluster (`regions.mode`): its topology, connectivity and recovery targets. */
import { BlockList, isIPv6 } from "node:net";
import type { ClusterSpec } from "../cluster-spec.ts";
import { failoverTimesOf, inSeconds } from "../failover.ts";
import { formatDuration, parseDuration } from "../kit/duration.ts";
import { type Region, regionsWithData, timingOf, witnessesOf } from "../regions.ts";
import { threeRegions } from "./region-examples.ts";
import { checkEach, type Rule, violationIf } from "./rule.ts";

/** Returns an error rule that applies only to specs with a mode. */
export function withMode(rule: Omit<Rule<ClusterSpec>, "severity">): Rule<ClusterSpec> {
  return {
    ...rule,
    severity: "error",
    reads: ["regions.mode", ...rule.reads],
    check: (spec) => (spec.regions.mode === undefined ? [] : rule.check(spec)),
  };
}

const joinNames = (list: readonly Region[]) => list.map(({ name }) => name).join(", ");

const topologyRules: readonly Rule<ClusterSpec>[] = [
  withMode({
    id: "regions-are-on-kubernetes",
    description: "regions.mode requires the Kubernetes target.",
    reads: ["target.kind"],
    check: ({ target: { kind } }) =>
      violationIf(kind !== "kubernetes", {
        path: "target.kind",
        message: `regions.mode requires Kubernetes, but target ${kind} runs on one host`,
        want: "kubernetes, or no regions.mode",
      }),
    counterexample: threeRegions("standby", [], { target: { kind: "compose" } }),
  }),
  withMode({
    id: "here-is-a-region",
    description: "regions.here must name a region in regions.list.",
    reads: ["regions.here", "regions.list"],
    check: ({ regions: { here, list } }) =>
      violationIf(here !== undefined && !list.some(({ name }) => name === here), {
        path: "regions.here",
        message: `there is no region ${JSON.stringify(here)} in regions.list`,
        want: `one of ${joinNames(list)}; or no value, for the global stack`,
      }),
    counterexample: threeRegions("standby", [], { regions: { here: "north" } }),
  }),
  withMode({
    id: "standby-needs-three-places",
    description:
      "Standby mode requires at least three regions, so that a majority can choose the primary. At least two must store data.",
    reads: ["regions.list"],
    check: ({ regions }) => {
      if (regions.mode !== "standby") return [];
      const path = "regions.list";
      const withData = regionsWithData(regions).length;
      if (regions.list.length < 3) {
        const message =
          "automatic failover requires at least three regions: with fewer, a region cannot tell an outage from " +
          "a network partition, so both would accept writes";
        const want = "a third region; one with role: witness stores no data and needs only one small node";
        return [{ path, message, want }];
      }
      if (withData < 2) {
        const want = "at least one region with role: secondary";
        return [{ path, message: "there is no standby region to fail over to", want }];
      }
      return violationIf(regions.list.length - withData > 3, {
        path,
        message: "only three regions run a witness",
        want: "at most three with role: witness",
      });
    },
    counterexample: threeRegions("standby", [{}, { role: "witness" }, { role: "witness" }]),
  }),
  withMode({
    id: "stretched-needs-three-regions",
    description: "Stretched mode requires 3, 5 or 7 members across exactly three regions, all of which store data.",
    reads: ["regions.list", "members"],
    check: ({ regions: { mode, list }, members }) => {
      if (mode !== "stretched") return [];
      const reason =
        list.length < 3 ? "one region would have at least half of the votes, so losing it would lose the quorum" : "";
      const count = {
        path: "regions.list",
        message: `stretched mode requires three regions, not ${list.length}${reason && `: ${reason}`}`,
        want: "exactly three regions",
      };
      const tooFewMembers = { path: "members", message: "each of the three regions needs a member", want: "3, 5 or 7" };
      return [
        ...(list.length === 3 ? [] : [count]),
        ...(members === 1 ? [tooFewMembers] : []),
        ...checkEach("regions.list", list, ({ role }) =>
          violationIf(role === "witness", {
            path: "role",
            message: "stretched mode has no witnesses, because every voting member stores all data",
            want: "secondary, or regions.mode: standby",
          }),
        ),
      ];
    },
    counterexample: threeRegions("stretched", [{}, {}, { role: "witness" }]),
  }),
  withMode({
    id: "regions-name-other-regions",
    description: "round_trips and backups.copy_to must refer to other regions in regions.list.",
    reads: ["regions.list"],
    check: ({ regions: { list } }) =>
      checkEach("regions.list", list, (region) => {
        const others = list.filter((other) => other !== region);
        const { copyTo } = region.backups;
        return [
          ...Object.keys(region.roundTrips).map((name) => ({ path: `roundTrips.${name}`, name })),
          ...(copyTo === undefined ? [] : [{ path: "backups.copyTo", name: copyTo }]),
        ]
          .filter(({ name }) => !others.some((other) => other.name === name))
          .map(({ path, name }) => ({
            path,
            message: `there is no other region ${JSON.stringify(name)} in regions.list`,
            want: `one of ${joinNames(others)}`,
          }));
      }),
    counterexample: threeRegions("stretched", [{ round_trips: { north: "70ms" } }]),
  }),
];

const connectivityRules: readonly Rule<ClusterSpec>[] = [
  withMode({
    id: "regions-have-endpoints",
    description:
      "A region that other regions or DNS health checks connect to must have an https endpoint with a unique host name.",
    reads: ["regions.list", "regions.dns"],
    check: ({ regions: { mode, list, dns } }) =>
      checkEach("regions.list", list, ({ name, role, endpoint }, earlier) => {
        const violation = (message: string) => ({
          path: "endpoint",
          message,
          want: `an https URL that is unique to the region, for example https://${name}.example.com`,
        });
        if (endpoint === undefined) {
          const callers = mode === "standby" ? "other regions" : "the health checks of regions.dns";
          const called = role !== "witness" && (mode === "standby" || dns !== undefined);
          return called && violation(`${callers} need the URL of the load balancer of ${name}`);
        }
        const url = URL.parse(endpoint);
        if (url === null) return violation("the endpoint is not a valid URL");
        if (url.protocol !== "https:")
          return violation("plain HTTP would send the admin token and all data unencrypted");
        if (url.hostname === dns?.host)
          return violation("regions.dns.host can resolve to any region, not only to this one");
        const duplicate = earlier.find((other) => other.endpoint === endpoint);
        return duplicate !== undefined && violation(`${duplicate.name} has the same endpoint`);
      }),
    counterexample: threeRegions("standby", [{ endpoint: "http://west.example.com" }]),
  }),
  withMode({
    id: "voting-regions-have-domains",
    description: "A region with a member or witness that votes across regions must have a domain.",
    reads: ["regions.list"],
    check: ({ regions }) => {
      const voting = regions.mode === "stretched" ? regions.list : witnessesOf(regions);
      const voters = regions.mode === "stretched" ? "members" : "witness";
      return checkEach("regions.list", regions.list, (region) =>
        violationIf(voting.includes(region) && region.domain === undefined, {
          path: "domain",
          message: `other regions must reach the ${voters} of ${region.name}, but Kubernetes DNS names resolve only inside their own cluster`,
          want: `a domain that all regions can resolve, for example ${region.name}.internal.example.com`,
        }),
      );
    },
    counterexample: threeRegions("standby", [{ domain: undefined }]),
  }),
  withMode({
    id: "networks-of-regions-are-apart",
    description: "The networks of different regions must not overlap.",
    reads: ["regions.list"],
    check: ({ regions: { list } }) =>
      checkEach("regions.list", list, ({ networks }, earlier) =>
        networks.flatMap((network, index) =>
          earlier.flatMap(({ name, networks: others }) =>
            others
              .filter((other) => containsNetwork(other, network) || containsNetwork(network, other))
              .map((other) => ({
                path: `networks.${index}`,
                message: `the network overlaps ${other} of ${name}, so traffic between the two regions cannot be routed`,
                want: "a network that no other region uses",
              })),
          ),
        ),
      ),
    counterexample: threeRegions("standby", [{ networks: ["10.0.0.0/8"] }, { networks: ["10.2.0.0/16"] }]),
  }),
];

/** Whether `network` contains the base address of `other`. CIDR blocks overlap only if one contains the other. */
export function containsNetwork(network: string, other: string): boolean {
  const [address = "", length] = network.split("/");
  const [inner = ""] = other.split("/");
  if (isIPv6(address) !== isIPv6(inner)) return false;
  const family = isIPv6(address) ? "ipv6" : "ipv4";
  const addresses = new BlockList();
  addresses.addSubnet(address, Number(length), family);
  return addresses.check(inner, family);
}

const timingRules: readonly Rule<ClusterSpec>[] = [
  withMode({
    id: "lease-outlasts-an-election",
    description: "The primary's lease must be at least three times the witnesses' election timeout.",
    reads: ["regions.list", "regions.disasterRecovery.lease"],
    check: (spec) => {
      const { election } = timingOf(spec);
      return violationIf(
        spec.regions.mode === "standby" && parseDuration(spec.regions.disasterRecovery.lease) < 3 * election,
        {
          path: "regions.disasterRecovery.lease",
          message: `an election among the witnesses takes up to ${inSeconds(2 * election)}, so each election would interrupt the primary's writes`,
          want: `at least ${formatDuration(3 * election)}`,
        },
      );
    },
    counterexample: threeRegions("standby", [], { regions: { disaster_recovery: { lease: "5s" } } }),
  }),
  withMode({
    id: "failover-within-rto",
    description: "Failover, DNS health checks and the DNS TTL together must not take longer than rto_target.",
    reads: ["regions.list", "regions.disasterRecovery", "regions.dns", "consensus.electionTimeout"],
    check: (spec) => {
      const { mode, dns, disasterRecovery } = spec.regions;
      const { takeOver, detection, ttl, total } = failoverTimesOf(spec);
      const parts = ` (failover ${inSeconds(takeOver)}, DNS health checks ${inSeconds(detection)}, TTL ${inSeconds(ttl)})`;
      const shorter = mode === "standby" ? "regions.disaster_recovery.lease" : "consensus.election_timeout";
      return violationIf(total > parseDuration(disasterRecovery.rtoTarget), {
        path: "regions.disasterRecovery.rtoTarget",
        message: `after the loss of a region, writes take up to ${inSeconds(total)} to resume${dns === undefined ? "" : parts}`,
        want: `at least that long, or a shorter ${shorter}${dns === undefined ? "" : ", or shorter times in regions.dns"}`,
      });
    },
    counterexample: threeRegions("standby", [], { regions: { disaster_recovery: { rto_target: "10s" } } }),
  }),
];

export const regionModeRules: readonly Rule<ClusterSpec>[] = [...topologyRules, ...connectivityRules, ...timingRules];
