/** Emulates external-dns and a DNS zone for a test cluster: resolves the hostnames of Services to their addresses. */
import { hostnameAnnotation } from "../../components/targets/kubernetes/nodes/index.ts";
import { serveDns } from "../support/dns.ts";
import type { KubernetesClient } from "../support/kubernetes/client.ts";

interface Service {
  metadata: { annotations?: Record<string, string> };
  status: { loadBalancer?: { ingress?: { ip: string }[] } };
}

export interface DnsServer {
  /** Publishes the hostnames that Services currently request. */
  publish: () => Promise<void>;
  stop: () => void;
}

/** Starts the upstream DNS server that the cluster's nodes use for non-Kubernetes names. It starts empty. */
export async function startDnsServer(kubernetes: KubernetesClient): Promise<DnsServer> {
  const addresses = new Map<string, string>();
  const { stop } = await serveDns(addresses, kubernetes.hostAddress, 53);
  return {
    publish: async () => {
      const json = await kubernetes.kubectl("get", "services", "--all-namespaces", "--output", "json");
      for (const { metadata, status } of (JSON.parse(json) as { items: Service[] }).items) {
        const name = metadata.annotations?.[hostnameAnnotation];
        const address = status.loadBalancer?.ingress?.[0]?.ip;
        if (name !== undefined && address !== undefined) addresses.set(name, address);
      }
    },
    stop,
  };
}
