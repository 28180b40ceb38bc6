/** Puts the node behind its load balancer, and docker-registry behind an nginx that streams in the same way. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { readClusterSpec } from "@quorumkit/schema";
import { startBalancer } from "../../support/balancer.ts";
import { freePorts } from "../../support/ports.ts";
import { temporaryFolder } from "../../support/temporary.ts";
import { until } from "../../support/until.ts";
import { getChildPids } from "../measure.ts";
import { startProgram } from "../processes.ts";
import type { Server } from "./servers.ts";

async function listDescendants(pid: number): Promise<number[]> {
  const children = await getChildPids(pid);
  return [...children, ...(await Promise.all(children.map(listDescendants))).flat()];
}

async function waitForProxy({ pid }: Server, url: string, proxyPid = 0): Promise<Server> {
  await until("the proxy reaches its server", 60_000, async () => (await fetch(`${url}/v2/`)).ok || undefined);
  return { url, pid, proxyPids: await listDescendants(proxyPid) };
}

export async function addLoadBalancer(resources: AsyncDisposableStack, node: Server): Promise<Server> {
  const [port = 0, status = 0, metrics = 0, requests = 0] = await freePorts(4);
  const loadBalancer = { http_port: port, rate_limits: { enabled: false } };
  const { value: spec, errors } = readClusterSpec({ name: "bench", system: "maif", load_balancer: loadBalancer });
  if (spec === undefined) throw new Error(JSON.stringify(errors));
  const hooks: (() => unknown)[] = [];
  resources.defer(async () => {
    for (const hook of hooks) await hook();
  });
  const test = { after: (hook: unknown): void => void hooks.push(hook as () => unknown) };
  const member = { id: "node-1", ports: { api: Number(new URL(node.url).port) } };
  const { url, program } = await startBalancer(test, spec, [member], { status, metrics, requests });
  return waitForProxy(node, url, program.pid);
}

export async function addNginx(resources: AsyncDisposableStack, registry: Server): Promise<Server> {
  const { path } = resources.use(temporaryFolder());
  const [port = 0] = await freePorts(1);
  const config = `daemon off; pid ${path}/pid; error_log stderr; worker_processes auto; events {}
    http {
      access_log off; client_max_body_size 0; client_body_buffer_size 256k;
      proxy_http_version 1.1; proxy_set_header Connection ""; proxy_request_buffering off; proxy_buffering off;
      proxy_buffer_size 256k; proxy_buffers 4 256k; proxy_max_temp_file_size 0;
      upstream registry { server ${new URL(registry.url).host}; keepalive 64; }
      server { listen 127.0.0.1:${port}; location / { proxy_pass http://registry; } }
    }`;
  await writeFile(join(path, "nginx.conf"), config);
  const nginx = startProgram(["nginx", "-c", join(path, "nginx.conf")], { log: join(path, "log") });
  resources.defer(nginx.stop);
  return waitForProxy(registry, `http://127.0.0.1:${port}`, nginx.process.pid);
}
