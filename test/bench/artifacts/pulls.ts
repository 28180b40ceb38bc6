/** Pulls of manifests by tag and of 4 KiB blobs. Each of the 64 clients pulls its own image. */
import { randomBytes } from "node:crypto";
import { digestOf, manifestType } from "../../artifacts/clients.ts";
import { manyClients, type Rounds, runRounds, type Scenario, warmUp } from "../rounds.ts";
import type { Server } from "./servers.ts";

/** Starts an upload, and returns the URL that completes it. */
export async function startUpload(url: string, digest: string): Promise<string> {
  const response = await fetch(`${url}/v2/bench/blobs/uploads/`, { method: "POST" });
  if (response.status !== 202) throw new Error(`POST ${response.url}: ${response.status} ${await response.text()}`);
  const location = new URL(response.headers.get("location") ?? "", url);
  location.searchParams.set("digest", digest);
  return location.href;
}

async function put(url: string, type: string, body: Uint8Array<ArrayBuffer> | string): Promise<void> {
  const response = await fetch(url, { method: "PUT", headers: { "content-type": type }, body });
  if (response.status !== 201) throw new Error(`PUT ${url}: ${response.status} ${await response.text()}`);
}

export async function pushImage(url: string, tag: string): Promise<Record<"manifest" | "blob", string>> {
  const push = async (type: string, content: Buffer<ArrayBuffer>): Promise<{ digest: string }> => {
    const descriptor = {
      mediaType: `application/vnd.oci.image.${type}`,
      digest: digestOf(content),
      size: content.length,
    };
    await put(await startUpload(url, descriptor.digest), "application/octet-stream", content);
    return descriptor;
  };
  const config = await push("config.v1+json", Buffer.from(JSON.stringify({ author: tag })));
  const layer = await push("layer.v1.tar", randomBytes(4096));
  const manifest = `${url}/v2/bench/manifests/${tag}`;
  await put(
    manifest,
    manifestType,
    JSON.stringify({ schemaVersion: 2, mediaType: manifestType, config, layers: [layer] }),
  );
  return { manifest, blob: `${url}/v2/bench/blobs/${layer.digest}` };
}

/** The scenarios are named `SERVER manifest` and `SERVER blob`. */
export async function measurePulls(servers: Readonly<Record<string, Server>>, seconds: number): Promise<Rounds> {
  const scenarios: Scenario[] = [];
  for (const [name, { url, pid }] of Object.entries(servers)) {
    const images = await Promise.all(Array.from({ length: manyClients }, (_, index) => pushImage(url, `v${index}`)));
    for (const kind of ["manifest", "blob"] as const) {
      const addresses = images.map((image) => image[kind]);
      scenarios.push({ name: `${name} ${kind}`, generator: "load.ts", kind: "read", addresses, pids: [pid] });
    }
  }
  await warmUp(scenarios);
  return runRounds(scenarios, manyClients, seconds, 3);
}
