/** Runs the regions of stacks/prod.yaml on one test Kubernetes cluster, each in its own namespace. */
import { request } from "node:https";
import { setTimeout as delay } from "node:timers/promises";
import { layer, mapAt } from "@quorumkit/schema";
import type { Overview } from "../../node-runtime/regions/schemas.ts";
import type { KubernetesClient } from "../support/kubernetes/client.ts";
import { getAddresses } from "../support/kubernetes/network.ts";
import type { Changes } from "../support/pulumi-project.ts";
import { readStackCluster } from "../support/stack-files.ts";
import { until } from "../support/until.ts";
import type { DnsServer } from "./dns.ts";
import { KubernetesStack } from "./kubernetes-stack.ts";

export type RegionName = "us-west" | "us-east" | "eu-west";

export const secret = "the-secret-that-the-regions-of-this-test-share";

/** Opens a region's stack. `regions` changes the items of the region list, and `changes` everything else. */
export function openRegion(
  kubernetes: KubernetesClient,
  name: RegionName,
  regions: Partial<Record<RegionName, Changes>>,
  changes: Changes = {},
): Promise<KubernetesStack> {
  const stack = `prod-${name}`;
  const { pods, loadBalancers, host } = getAddresses(kubernetes.index);
  // Region networks must not overlap, but here all regions share the same networks, so each lists a different one.
  const networks = { "us-west": pods, "us-east": loadBalancers, "eu-west": host.replace(/\d+$/, "0/24") };
  const listed = mapAt(readStackCluster(stack, { regions: true }), "regions")["list"] as { name: RegionName }[];
  const list = listed.map((region) =>
    layer({ ...region, networks: [networks[region.name]] }, regions[region.name] ?? {}),
  );
  const testSettings = {
    regions: { secret, list },
    // One admission policy proves that it accepts a region's config. Three would overload a small API server.
    target: {
      kubernetes: { namespace: name, storage_class: "standard", balancers: 1, admission_policy: name === "us-west" },
    },
    observability: { prometheus: { enabled: false } },
  };
  return KubernetesStack.open(kubernetes, layer(testSettings, changes), { stack, cluster: name, regions: true }, {});
}

export async function getOutput(stack: KubernetesStack, name: string): Promise<string> {
  return String((await stack.stack.outputs())[name]?.value);
}

/** Creates a client for one region. It uses the endpoint's hostname, and the CA and token of the stack `trusted`. */
export async function createRegionClient(stack: KubernetesStack, trusted = stack) {
  const ca = await getOutput(trusted, "caCertificate");
  const token = await getOutput(trusted, "adminToken");
  return createClient(stack, { servername: `${stack.place.cluster}.coordinator.example.com`, ca, token });
}

export async function createClient(
  stack: KubernetesStack,
  { servername, ca, token }: { servername: string; ca: string; token: string },
) {
  const { hostname: host } = new URL(await stack.address());
  return (path: string, { value, open = false }: { value?: string; open?: boolean } = {}) =>
    new Promise<{ status: number; text: string }>((resolve) => {
      const headers = {
        host: servername,
        ...(open ? {} : { authorization: `Bearer ${token}` }),
        ...(value === undefined ? {} : { "content-type": "application/json" }),
      };
      const method = value === undefined ? "GET" : "PUT";
      const signal = AbortSignal.timeout(30_000);
      // Status 0 means no response, so that polling callers retry.
      const fail = ({ message }: Error) => {
        resolve({ status: 0, text: message });
      };
      const sent = request({ host, servername, ca, method, path, headers, agent: false, signal }, (response) => {
        let text = "";
        response.on("data", (chunk: Buffer) => (text += chunk.toString()));
        response.on("error", fail).once("end", () => {
          resolve({ status: response.statusCode ?? 0, text });
        });
      });
      sent.on("error", fail).end(value === undefined ? undefined : JSON.stringify(value));
    });
}

export type Client = Awaited<ReturnType<typeof createClient>>;

/** Writes numbered keys until it is stopped. It never retries, so it sees every failure. */
export function startWrites(client: Client): () => Promise<{ keys: string[]; failures: string[] }> {
  const stop = new AbortController();
  const result = { keys: [] as string[], failures: [] as string[] };
  const running = (async () => {
    for (let number = 0; !stop.signal.aborted; number += 1) {
      const { status, text } = await client(`/api/v1/kv/load/${number}`, { value: "x" });
      if (status === 200) result.keys.push(`load/${number}`);
      else result.failures.push(`${new Date().toISOString()} ${status} ${text}`);
      await delay(200);
    }
  })();
  return async () => {
    stop.abort();
    await running;
    return result;
  };
}

/** Returns the keys of `startWrites` that a region has. */
export async function listWrites(client: Client): Promise<string[]> {
  const keys: string[] = [];
  for (let cursor: string | null = ""; cursor !== null;) {
    const { text } = await client(
      `/api/v1/kv?prefix=load/&limit=1000&consistency=stale${cursor && `&cursor=${cursor}`}`,
    );
    const page = JSON.parse(text) as { entries: { key: string }[]; next_cursor: string | null };
    keys.push(...page.entries.map(({ key }) => key));
    cursor = page.next_cursor;
  }
  return keys;
}

/** Waits until the failover is armed and all regions are healthy. It publishes new DNS names meanwhile, as external-dns would. */
export function waitUntilArmed(client: Client, names: DnsServer): Promise<boolean> {
  return until("the regional failover is armed", 720_000, async () => {
    await names.publish();
    const { text } = await client("/api/v1/regions");
    const { failover_armed: armed, regions } = JSON.parse(text) as Overview;
    if (armed && regions.every(({ status }) => status?.reason === null && status.position !== null)) return true;
    throw new Error(text);
  });
}
