/** Mappings that depend on several keys of MAIF's classes (maif-sdk.ts). */
import { valueAt } from "../kit/problems.ts";
import type { Draft } from "./draft.ts";

/** Runs after the mapping tables. */
export function finishSdk(draft: Draft): void {
  if (valueAt(draft.source, ["auto_scaler"]) !== undefined) {
    const reason = "the file has an AutoScaler; quorumkit scales only gateways, never members";
    draft.add("autoscaling.enabled", true, reason, "ollamamax.hpa_even_members");
  }
  if (draft.get("backup.schedule") !== undefined) {
    draft.add("backup.enabled", true, "the file has a backup schedule", "maif.backup_mix");
  }
  finishBackupLocations(draft);
  finishReplicatedRegions(draft);
  finishCloudSize(draft);
  finishLocations(draft);
  finishPrimaryRegion(draft);
}

/** The first location becomes backup.storage, and the others backup.copies. */
function finishBackupLocations(draft: Draft): void {
  const locations = valueAt(draft.source, ["disaster_recovery_manager", "backup_locations"]);
  if (!Array.isArray(locations)) return;
  const ruling = "import.backup-locations";
  locations.forEach((location: unknown, index) => {
    const from = `disaster_recovery_manager.backup_locations[${index}]`;
    const to = index === 0 ? "backup.storage" : `backup.copies[${index - 1}]`;
    if (index > 0) draft.add(`${to}.name`, `copy-${index}`, "each copy needs a name", ruling);
    for (const name of ["type", "bucket", "region", "encryption"]) {
      const value = valueAt(location, [name]);
      const source = `${from}.${name}`;
      if (value === undefined) continue;
      if (name === "encryption" && index > 0) {
        draft.note({
          kind: "dropped",
          from: source,
          reason: "backup.storage.encryption applies to all copies",
          ruling,
        });
      } else if (name === "type" && value === "gcs") {
        draft.set(`${to}.type`, "s3", [source]);
        draft.set(`${to}.endpoint`, "https://storage.googleapis.com", [source]);
        const reason =
          "Google Cloud Storage is used through its S3-compatible API, which is untested: set access_key_id and secret_access_key to an HMAC key, and run backup-data --check";
        draft.note({ kind: "converted", from: source, to: `${to}.type`, reason, ruling });
      } else {
        const reason = "the first location is the primary one, and the others receive copies";
        draft.rename(source, `${to}.${name}`, value, reason);
      }
    }
  });
  // No location may lose its encryption.
  const isEncrypted = locations.some((location) => valueAt(location, ["encryption"]) === true);
  if (isEncrypted && draft.get("backup.storage.encryption") === false) {
    draft.add("backup.storage.encryption", true, "a copy is encrypted, and all locations share this option", ruling);
  }
}

function finishReplicatedRegions(draft: Draft): void {
  const base = "disaster_recovery_manager.replication";
  const primary = valueAt(draft.source, base.split(".").concat("primary_region"));
  const secondaries = valueAt(draft.source, base.split(".").concat("secondary_regions"));
  const list: { name: unknown; role: string; from: string }[] = [];
  if (primary !== undefined) list.push({ name: primary, role: "primary", from: `${base}.primary_region` });
  if (Array.isArray(secondaries)) {
    secondaries.forEach((name: unknown, index) => {
      list.push({ name, role: "secondary", from: `${base}.secondary_regions[${index}]` });
    });
  }
  if (list.length === 0) return;
  list.forEach(({ name, role, from }, index) => {
    draft.set(`regions.list[${index}].name`, name, [from]);
    draft.set(`regions.list[${index}].role`, role, [from]);
  });
  draft.set(
    "replication.cross_region.regions",
    list.map(({ name }) => name),
    list.map(({ from }) => from),
  );
  const reason = "converted to one list of regions with their roles";
  draft.note({ kind: "converted", from: base, to: "regions.list", reason });
}

function regionCount(draft: Draft): number {
  const list = draft.get("regions.list");
  return Array.isArray(list) ? list.length : 0;
}

/** deploy_to_cloud gives every cloud a cluster of the same size. */
function finishCloudSize(draft: Draft): void {
  const size = valueAt(draft.source, ["multi_cloud_deployer", "cluster_size"]);
  if (size === undefined) return;
  const from = "multi_cloud_deployer.cluster_size";
  for (let index = 0; index < regionCount(draft); index++) draft.set(`regions.list[${index}].members`, size, [from]);
  draft.note({ kind: "converted", from, to: "regions.list[].members", reason: "applied to every region" });
}

/** `aws_us_east_1` means provider aws and region us-east-1. */
function finishLocations(draft: Draft): void {
  const clusters = valueAt(draft.source, ["hybrid_cloud_manager", "clusters"]);
  if (typeof clusters !== "object" || clusters === null) return;
  Object.entries(clusters).forEach(([name, cluster]: [string, unknown], index) => {
    const location = valueAt(cluster, ["location"]);
    if (location === undefined) return;
    const from = `hybrid_cloud_manager.clusters.${name}.location`;
    const match = typeof location === "string" ? /^(?:on_premises|(aws|gcp|azure)_(.+))$/.exec(location) : null;
    if (match === null) {
      const want = "on_premises, or a cloud and its region, for example aws_us_east_1";
      draft.problem({ path: from, message: `location must be ${want}`, got: location, want, rule: "format" });
      return;
    }
    draft.set(`regions.list[${index}].provider`, match[1] ?? "on_premises", [from]);
    if (match[2] !== undefined) {
      draft.set(`regions.list[${index}].machines.region`, match[2].replaceAll("_", "-"), [from]);
    }
    const to = "regions.list[].provider";
    draft.note({
      kind: "converted",
      from: "hybrid_cloud_manager.clusters.*.location",
      to,
      reason: "split into a provider and a region",
    });
  });
}

/** A spec needs a primary region, but classes that list equal regions do not name one. */
function finishPrimaryRegion(draft: Draft): void {
  const count = regionCount(draft);
  const roles = Array.from({ length: count }, (_, index) => draft.get(`regions.list[${index}].role`));
  if (count === 0 || roles.includes("primary")) return;
  const reason = "the file has no primary region, so the first region is used";
  draft.add("regions.list[0].role", "primary", reason, "import.primary-region");
}
