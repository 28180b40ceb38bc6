/** The backup bucket of clusters whose members share no directory. */
import type { Changes } from "../support/pulumi-project.ts";
import { startS3Server } from "../support/versitygw.ts";

export const bucket = "acme-backups";

/** The S3 server accepts only requests that are signed for this region. */
export const bucketRegion = "us-east-1";

/**
 * Starts an S3 server, and returns the options that store backups on it.
 * @param host the address at which the nodes reach this host
 */
export async function startBucket(cleanup: AsyncDisposableStack, host: string): Promise<Changes> {
  const s3 = cleanup.adopt(await startS3Server({ host }), ({ stop }) => stop());
  await s3.createBucket(bucket);
  const credentials = { access_key_id: s3.owner.accessKeyId, secret_access_key: s3.owner.secretAccessKey };
  return { backup: { storage: { type: "s3", bucket, endpoint: s3.url, region: bucketRegion, ...credentials } } };
}
