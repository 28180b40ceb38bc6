/** Emulates external-dns and a DNS zone for a test cluster: resolves the hostnames of Services to their addresses. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { hostnameAnnotation } from "../../components/targets/kubernetes/nodes/index.ts";
import type { Kubernetes } from "../support/kubernetes/cluster.ts";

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
export async function startDnsServer(kubernetes: Kubernetes): Promise<DnsServer> {
  const addresses = new Map<string, string>();
  const socket = createSocket("udp4", (query, from) => {
    socket.send(buildResponse(query, addresses), from.port, from.address);
  });
  await once(socket.bind(53, kubernetes.hostAddress), "listening");
  return {
    publish: async () => {
      const json = await kubernetes.kubectl("get", "services", "--all-namespaces", "--output", "json");
      for (const { metadata, status } of (JSON.parse(json) as { items: Service[] }).items) {
        const [name, address] = [metadata.annotations?.[hostnameAnnotation], status.loadBalancer?.ingress?.[0]?.ip];
        if (name !== undefined && address !== undefined) addresses.set(name, address);
      }
    },
    stop: () => socket.close(),
  };
}

/** RFC 1035, 4.1, for one question. */
function buildResponse(query: Buffer, addresses: ReadonlyMap<string, string>): Buffer {
  const labels: string[] = [];
  let at = 12;
  for (let length = query.readUInt8(at); length > 0; length = query.readUInt8(at)) {
    labels.push(query.toString("latin1", at + 1, at + 1 + length));
    at += 1 + length;
  }
  const address = addresses.get(labels.join(".").toLowerCase());
  const hasRecord = address !== undefined && query.readUInt16BE(at + 1) === 1;
  const code = address === undefined ? 3 : 0;
  const head = [...query.subarray(0, 2), 0x85, 0x80 | code, 0, 1, 0, Number(hasRecord), 0, 0, 0, 0];
  // The question's name, type A, class IN, TTL of one second, four bytes of data.
  const record = hasRecord ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 1, 0, 4, ...address.split(".").map(Number)] : [];
  return Buffer.from([...head, ...query.subarray(12, at + 5), ...record]);
}
