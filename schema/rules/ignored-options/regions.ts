/** The options that a multi-region mode, or the lack of one, ignores. */
import { regionsWithData } from "../../regions.ts";
import { getWorkload } from "../../workloads/index.ts";
import { type IgnoringMode, within } from "./mode.ts";

const withoutMode = {
  because: "the cluster is deployed in one region only",
  fix: "set regions.mode to standby or stretched",
};

export const regionModes: readonly IgnoringMode[] = [
  {
    options: ["members"],
    // The default of 1 is misleading only if a region has more.
    when: ({ members, regions }) =>
      regions.mode === "standby" && (members > 1 || regionsWithData(regions).some((region) => region.members > 1)),
    because: "each region has its own number of members in standby mode",
    fix: "move it to regions.list[].members",
    includesDefault: true,
  },
  {
    options: ["regions.list.[].members"],
    when: ({ regions }) => regions.mode === "stretched",
    because: "one set of members is spread across the regions in stretched mode",
    fix: "set the top-level members",
  },
  {
    options: within("regions.list.[]", "members", "backups"),
    when: ({ regions }, index) => regions.mode === "standby" && regions.list[index]?.role === "witness",
    because: "a witness region has one witness and no data",
    fix: "set the region's role to secondary",
  },
  {
    options: ["regions.list.[].eks"],
    when: ({ regions }, index) => regions.list[index]?.platform !== "eks",
    because: "the region uses an existing Kubernetes cluster",
    fix: "set the region's platform to eks",
  },
  {
    options: ["regions.disasterRecovery"],
    // A rule compares it with the duration of an election.
    except: ["regions.disasterRecovery.rtoTarget"],
    when: ({ regions }) => regions.mode === "stretched",
    because: "a stretched cluster has no standby regions",
    fix: "set regions.mode to standby",
  },
  {
    options: ["placement.region"],
    when: ({ regions }) => regions.mode !== undefined,
    because: "the nodes are in the region that regions.here names",
    fix: "name the region in regions.list[].name",
  },
  {
    options: ["placement.zones"],
    when: ({ regions }) => regions.mode !== undefined && regions.list.every(({ zones }) => zones.length > 0),
    because: "every region has its own zones",
    fix: "set regions.list[].zones",
  },
  {
    options: [...within("regions", "here", "secret", "disasterRecovery", "dns"), "loadBalancer.geographic"],
    when: ({ regions }) => regions.mode === undefined,
    ...withoutMode,
  },
  {
    options: ["regions.list"],
    when: ({ regions, system }) => regions.mode === undefined && getWorkload(system).regionOptions === undefined,
    ...withoutMode,
  },
  {
    options: ["loadBalancer.geographic.dataLocality"],
    when: ({ loadBalancer }) => !loadBalancer.geographic.enabled,
    because: "geographic routing is disabled",
    fix: "set load_balancer.geographic.enabled to true",
  },
];
