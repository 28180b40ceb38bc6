/** Does for a test cluster what external-dns and a zone would: names that Services ask for lead to their addresses. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { hostnameAnnotation } from "../../components/targets/kubernetes/nodes/index.ts";
import type { Kubernetes } from "../support/kubernetes/cluster.ts";

interface Service {
  metadata: { annotations?: Record<string, string> };
  status: { loadBalancer?: { ingress?: { ip: string }[] } };
}

export interface Names {
  /** Makes those known that Services ask for now. */
  publish: () => Promise<void>;
  stop: () => void;
}

/** Answers where the machines of the cluster ask for names that aren't those of Kubernetes. It knows none at first. */
export async function startNames(kubernetes: Kubernetes): Promise<Names> {
  const addresses = new Map<string, string>();
  const socket = createSocket("udp4", (query, from) => {
    socket.send(answerTo(query, addresses), from.port, from.address);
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
function answerTo(query: Buffer, addresses: ReadonlyMap<string, string>): Buffer {
  const labels: string[] = [];
  let at = 12;
  for (let length = query.readUInt8(at); length > 0; length = query.readUInt8(at)) {
    labels.push(query.toString("latin1", at + 1, at + 1 + length));
    at += 1 + length;
  }
  const address = addresses.get(labels.join(".").toLowerCase());
  const answers = address !== undefined && query.readUInt16BE(at + 1) === 1;
  const code = address === undefined ? 3 : 0;
  const head = [...query.subarray(0, 2), 0x85, 0x80 | code, 0, 1, 0, Number(answers), 0, 0, 0, 0];
  // The name of the question, type A, class IN, good for a second, four bytes.
  const record = answers ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 1, 0, 4, ...address.split(".").map(Number)] : [];
  return Buffer.from([...head, ...query.subarray(12, at + 5), ...record]);
}
