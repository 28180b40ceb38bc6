/** Validation rules for where the data and backups of a multi-region cluster (`regions.mode`) are stored. */
import type { ClusterSpec } from "../cluster-spec.ts";
import { getInitialPrimary, type Region, regionsWithData } from "../regions.ts";
import { regionsHaveOwnBuckets } from "./backup.ts";
import { threeRegions } from "./region-examples.ts";
import { withMode } from "./region-modes.ts";
import { checkEach, type Rule, violationIf } from "./rule.ts";

const describeJurisdictions = ({ name, jurisdictions }: Region) =>
  `${name} (${jurisdictions.length === 0 ? "no jurisdiction" : jurisdictions.join(", ")})`;

/** Whether a region is in the data's jurisdiction: the spec's if it has one, and otherwise all those of the source region. */
function mayReceiveData(destination: Region, from: Region, jurisdiction: string | undefined): boolean {
  const required = jurisdiction === undefined ? from.jurisdictions : [jurisdiction];
  return required.every((code) => destination.jurisdictions.includes(code));
}

const eu = { jurisdictions: ["EU"] };

export const regionDataRules: readonly Rule<ClusterSpec>[] = [
  withMode({
    id: "standby-needs-backups",
    description: "Standby mode requires backups, because replication copies an accidental deletion within seconds.",
    reads: ["backup.enabled"],
    check: ({ regions, backup }) =>
      violationIf(regions.mode === "standby" && !backup.enabled, {
        path: "backup.enabled",
        message: "standby mode requires backups: an accidental deletion reaches every replica within seconds",
        want: "true, with a bucket for each region in regions.list[].backups.bucket",
      }),
    counterexample: threeRegions("standby", [], { backup: { enabled: false } }),
  }),
  withMode({
    id: "standby-regions-have-own-buckets",
    description: "In standby mode, two regions must not write backups to the same bucket and prefix.",
    reads: ["regions.list", "backup.enabled", "backup.storage"],
    check: ({ regions: { mode, list }, backup: { enabled, storage } }) => {
      if (mode !== "standby" || !enabled || storage.type !== "s3") return [];
      const getBucket = ({ role, backups }: Region) =>
        role === "witness" ? undefined : (backups.bucket ?? storage.bucket);
      return checkEach("regions.list", list, (region, earlier) => {
        const bucket = getBucket(region);
        const duplicate = earlier.find((other) => bucket !== undefined && getBucket(other) === bucket);
        return (
          duplicate !== undefined && {
            path: "backups.bucket",
            message: `${region.name} and ${duplicate.name} would write to the same prefix of ${bucket ?? ""} and delete each other's backups`,
            want: "a separate bucket in each region",
          }
        );
      });
    },
    counterexample: threeRegions("standby", [{ backups: { bucket: "orders-west" } }], {
      backup: { storage: { type: "s3", bucket: "orders" } },
    }),
  }),
  {
    id: "region-buckets-override-backup-storage",
    severity: "warning",
    description: "backup.storage.bucket and backup.storage.region have no effect if every region has its own bucket.",
    reads: ["regions.mode", "regions.here", "regions.list", "backup.storage"],
    check: ({ regions, backup: { storage } }) => {
      if (storage.type !== "s3" || !regionsHaveOwnBuckets(regions)) return [];
      const own = regionsWithData(regions).filter(({ name }) => name === (regions.here ?? name));
      const used = {
        bucket: own.map(({ backups }) => backups.bucket),
        region: own.map(({ name, machines }) => machines.region ?? name),
      };
      return (["bucket", "region"] as const)
        .filter((option) => storage[option] !== undefined && own.length > 0 && !used[option].includes(storage[option]))
        .map((option) => ({
          path: `backup.storage.${option}`,
          message: `backup.storage.${option} has no effect: each region writes to its regions.list[].backups.bucket, in its machines.region`,
          want: "no value; to restore from a different bucket, use restore-data --from and --from-region",
        }));
    },
    counterexample: threeRegions(
      "standby",
      ["west", "east", "eu"].map((name) => ({ backups: { bucket: `orders-${name}` } })),
      { backup: { storage: { type: "s3", bucket: "orders-west-copy" } } },
    ),
  },
  withMode({
    id: "data-stays-under-its-law",
    description:
      "Every region with data must list regions.jurisdiction. If that is unset, they must all list the same jurisdictions. Witnesses store no data and are exempt.",
    reads: ["regions.list", "regions.jurisdiction"],
    check: ({ regions }) => {
      const { list, jurisdiction } = regions;
      const primary = getInitialPrimary(regions);
      if (primary === undefined) return [];
      if (jurisdiction !== undefined && !list.some(({ jurisdictions }) => jurisdictions.includes(jurisdiction))) {
        const want = `${jurisdiction} in regions.list[].jurisdictions of each region with data, or no regions.jurisdiction`;
        return [{ path: "regions.jurisdiction", message: `no region is in the jurisdiction ${jurisdiction}`, want }];
      }
      const withData = regionsWithData(regions);
      const witness = regions.mode === "standby" ? ", or role: witness, which stores no data" : "";
      // Any region may become the primary, so data flows in both directions.
      const fits = (region: Region) =>
        mayReceiveData(region, primary, jurisdiction) &&
        (jurisdiction !== undefined || mayReceiveData(primary, region, undefined));
      return checkEach("regions.list", list, (region) =>
        violationIf(withData.includes(region) && !fits(region), {
          path: "jurisdictions",
          message:
            jurisdiction === undefined
              ? `all data is replicated between ${describeJurisdictions(primary)} and ${describeJurisdictions(region)}`
              : `data that must stay in ${jurisdiction} (regions.jurisdiction) is replicated to ${describeJurisdictions(region)}`,
          want: `a region in the same jurisdiction${witness}; use a separate spec and host name for data in a different jurisdiction`,
        }),
      );
    },
    counterexample: threeRegions("stretched", [{ jurisdictions: ["US"] }, { jurisdictions: ["US"] }, eu]),
  }),
  withMode({
    id: "backups-stay-under-their-law",
    description: "Backups may be copied only to regions in the same jurisdiction as their data.",
    reads: ["regions.list", "regions.jurisdiction"],
    check: ({ regions: { list, jurisdiction } }) =>
      checkEach("regions.list", list, (region) => {
        const target = list.find(({ name }) => name === region.backups.copyTo);
        return (
          target !== undefined &&
          !mayReceiveData(target, region, jurisdiction) && {
            path: "backups.copyTo",
            message: `the backups of ${describeJurisdictions(region)} are copied to ${describeJurisdictions(target)}`,
            want: "a region in the same jurisdiction",
          }
        );
      }),
    counterexample: threeRegions("standby", [
      { ...eu, backups: { bucket: "orders-west", copy_to: "eu" } },
      eu,
      { role: "witness", jurisdictions: ["US"] },
    ]),
  }),
];
