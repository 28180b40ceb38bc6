/**
 * Evidence of other regions in their backup buckets. A recreated first region has no memory of the others, and cannot tell an
 * unreachable region from one that was never deployed. Their buckets can: each region writes a marker there.
 */
import type { NodeConfig } from "@quorumkit/schema";
import { backupStoreOwner, cleanPrefix, storageDefaults } from "../backup/repository/location.ts";
import type { BucketClient } from "../object-store/s3/client.ts";

/** `unknown`: a bucket cannot be checked. */
export type Evidence = { kind: "none" } | { kind: "found" | "unknown"; detail: string };

export interface Markers {
  /**
   * Writes this region's marker, if it has a bucket. Idempotent.
   * @throws BackupError
   */
  write(): Promise<void>;
  /** Never throws. */
  findOtherRegions(): Promise<Evidence>;
}

type Location = NonNullable<NodeConfig["multiRegion"]>["regions"][number];

export function createMarkers(config: () => NodeConfig): Markers {
  /** Outside the backup prefix, which an operator may change when recreating a region. */
  const markerName = (region: string): string => `quorumkit-regions/${config().cluster.name}/${region}`;

  async function withBucket<Result>(
    { bucket = "", bucketRegion }: Location,
    work: (client: BucketClient) => Promise<Result>,
  ): Promise<Result> {
    const { BucketClient } = await import("../object-store/s3/client.ts");
    const { storage } = config().backup;
    const client = new BucketClient(
      backupStoreOwner,
      { ...storage, bucket, region: bucketRegion ?? storage.region },
      "",
    );
    try {
      return await work(client);
    } finally {
      client.close();
    }
  }

  async function inspect(other: Location): Promise<Evidence> {
    const { backup } = config();
    if (!backup.enabled || backup.storage.type !== "s3" || other.bucket === undefined)
      return { kind: "unknown", detail: `${other.name} has no backup bucket that this region can check` };
    try {
      // Regions on an earlier release have backups but no marker.
      const prefix = cleanPrefix(backup.storage.prefix ?? storageDefaults(config()).prefix);
      const backups = other.bucket === backup.storage.bucket ? [] : [prefix === "" ? "" : `${prefix}/`];
      for (const start of [markerName(""), ...backups]) {
        const key = await withBucket(other, (client) =>
          findKey(client, start, markerName(config().multiRegion?.region ?? "")),
        );
        if (key !== undefined) return { kind: "found", detail: `s3://${other.bucket}/${key} exists` };
      }
      return { kind: "none" };
    } catch (error) {
      return { kind: "unknown", detail: `${other.name} cannot be checked: ${(error as Error).message}` };
    }
  }

  return {
    write: async () => {
      const { backup, multiRegion } = config();
      const own = multiRegion?.regions.find(({ name }) => name === multiRegion.region);
      if (!backup.enabled || backup.storage.type !== "s3" || own?.bucket === undefined) return;
      const { S3ObjectStore } = await import("../object-store/s3/s3-store.ts");
      await withBucket(own, async (client) => {
        const name = markerName(own.name);
        // The bucket keeps every version.
        if ((await findKey(client, name)) === name) return;
        const text = "This region has been deployed. Do not delete this object: it prevents a second primary region.\n";
        await new S3ObjectStore(client, false).put(name, ReadableStream.from([Buffer.from(text)]));
      });
    },
    findOtherRegions: async () => {
      const { region, regions = [] } = config().multiRegion ?? {};
      const all = await Promise.all(regions.filter(({ name }) => name !== region).map(inspect));
      return all.find(({ kind }) => kind === "found") ?? all.find(({ kind }) => kind === "unknown") ?? { kind: "none" };
    },
  };
}

/** Returns the first key that begins with `start`. A bucket that does not exist has no keys. */
function findKey(client: BucketClient, start: string, except?: string): Promise<string | undefined> {
  const find = async (): Promise<string | undefined> => {
    try {
      for await (const { Key } of client.objects(start, 10)) if (Key !== except) return Key;
    } catch (error) {
      if ((error as Error).name !== "NoSuchBucket") throw error;
    }
    return undefined;
  };
  return client.run(`listing ${start}`, () => client.followingRedirect(find));
}
