/** Moves MAIF's content between the filesystem and buckets. */
import { test } from "node:test";
import { sample } from "../support/matrix.ts";
import type { Changes } from "../support/pulumi-project.ts";
import { startS3Server } from "../support/versitygw.ts";
import { bucketRegion } from "./bucket.ts";
import { checkMove } from "./move.ts";
import { startSingleNode } from "./targets/single-node.ts";

/** Returns the options of a bucket. */
type InBucket = (name: string) => Changes;

/** Each returns `artifacts.storage` of the source and of the copy. */
const cases: Record<string, (inBucket: InBucket) => [Changes, Changes]> = {
  "from the filesystem to S3": (inBucket) => [{}, { backend: "s3", s3: inBucket("new") }],
  "from S3 to the filesystem": (inBucket) => [{ backend: "s3", s3: inBucket("old") }, { s3: inBucket("old") }],
  "to another bucket": (inBucket) => [
    { backend: "s3", s3: inBucket("old") },
    { backend: "s3", s3: inBucket("new") },
  ],
};

const withStorage = (storage: Changes) => ({
  target: startSingleNode,
  members: 1,
  changes: { artifacts: { storage } },
});

for (const [name, getStorages] of sample(Object.entries(cases), 1)) {
  test(`maif moves ${name}`, async (t) => {
    const server = await startS3Server();
    t.after(() => server.stop());
    for (const bucket of ["old", "new"]) await server.createBucket(bucket);
    const { accessKeyId, secretAccessKey } = server.owner;
    const connection = { endpoint: server.url, region: bucketRegion, path_style: true };
    const credentials = { access_key_id: accessKeyId, secret_access_key: secretAccessKey };
    const [from, to] = getStorages((bucket) => ({ bucket, ...connection, ...credentials }));
    await checkMove(t, { system: "maif", from: withStorage(from), to: withStorage(to) });
  });
}
