/** Pushes random files to a MAIF cluster, and checks that it returns the same bytes. */
import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { until } from "./until.ts";

export interface PushedFile {
  name: string;
  digest: string;
}

/** Several blocks and a partial one. */
const defaultSize = 9 * 1024 * 1024 + 17;

const digestOf = (bytes: Uint8Array): string => `sha256:${createHash("sha256").update(bytes).digest("hex")}`;

/** Retries, because the load balancer needs a moment to notice a lost member or a new leader. */
export async function pushFile(address: string, name: string, size = defaultSize): Promise<PushedFile> {
  const body = randomBytes(size);
  return until(`${name} is pushed`, 180_000, async () => {
    const response = await fetch(`${address}/api/v1/artifacts/${name}`, { method: "PUT", body });
    assert.equal(response.status, 201, await response.text());
    return { name, digest: digestOf(body) };
  });
}

/** Pulls each file through both APIs. Errors are retried, but wrong bytes are not. */
export async function assertPulled(address: string, files: readonly PushedFile[]): Promise<void> {
  for (const { name, digest } of files) {
    for (const path of [`/api/v1/artifacts/${name}`, `/v2/${name}/blobs/${digest}`]) {
      const bytes = await until(`${path} is pulled`, 180_000, async () => {
        const response = await fetch(`${address}${path}`);
        if (!response.ok) throw new Error(`${response.status} ${await response.text()}`);
        return response.bytes();
      });
      assert.equal(digestOf(bytes), digest, path);
    }
  }
}
