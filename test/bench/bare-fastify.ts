/**
 * The baseline for nodes: fastify with one route and a constant response. `node bare-fastify.ts <port> [etcd]`. With an etcd
 * URL, each response waits for the store's read barrier, the minimum cost of a linearizable read.
 */
import fastify from "fastify";
import { sampleValue } from "./measure.ts";

const [port, endpoint] = process.argv.slice(2);
const app = fastify();
if (endpoint === undefined) {
  app.get("/api/v1/kv/*", (_request, reply) => reply.type("application/json").send(sampleValue));
} else {
  const store = await openStore(endpoint);
  app.get("/api/v1/kv/*", async (_request, reply) => {
    await store.get("absent");
    return reply.type("application/json").send(sampleValue);
  });
}
await app.listen({ host: "127.0.0.1", port: Number(port) });
process.stdout.write("ready\n");

async function openStore(url: string) {
  const { EtcdClient } = await import("../../node-runtime/store/etcd/client.ts");
  const { openEtcdStore } = await import("../../node-runtime/store/etcd/etcd-store.ts");
  const { startMemberMonitor } = await import("../../node-runtime/store/etcd/monitor.ts");
  const client = new EtcdClient({ endpoints: [url], timeoutMilliseconds: 5_000 });
  // The node already polls this etcd.
  const monitor = startMemberMonitor(client, { intervalMilliseconds: 3_600_000 });
  return openEtcdStore({ client, monitor, cacheBytes: 2 ** 26, maximumBatch: 1, requestTimeoutMilliseconds: 5_000 });
}
