/** Runs the real load balancer as a local process in front of a local cluster. */
import { chmod, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { ClusterSpec } from "@quorumkit/schema";
import { balancerConfig, getRoleWeight } from "../../components/services/load-balancer/load-balancer.ts";
import type { BalancerLayout } from "../../components/services/load-balancer/topology.ts";
import { nginxConfig } from "../../components/services/load-balancer/nginx-config.ts";
import { nodeCommand } from "./running-cluster.ts";
import { startProgram, type RunningProgram } from "./prometheus.ts";
import { ensureDebianPackages } from "./toolchain.ts";
import { temporaryFolder } from "./temporary.ts";

/** Its local ports. The HTTP and HTTPS ports come from the spec. */
export interface BalancerPorts {
  status: number;
  metrics: number;
  requests: number;
}

export interface RunningBalancer {
  program: RunningProgram;
  /** Its config files, which it reloads on SIGHUP. */
  files: { balancer: string; nginx: string };
  /** For clients, over plain HTTP. */
  url: string;
  /** Host and port of its metrics. */
  metrics: string;
  stubStatusUrl: string;
}

/** Starts the load balancer and waits until it responds. It is stopped after the test. */
export async function startBalancer(
  test: Pick<TestContext, "after">,
  spec: ClusterSpec,
  members: readonly { id: string; ports: { api: number } }[],
  ports: BalancerPorts,
): Promise<RunningBalancer> {
  await ensureDebianPackages(["nginx"]);
  const folder = temporaryFolder();
  const directory = folder.path;
  // If nginx starts as root, its workers are another user, and they buffer large bodies here.
  await chmod(directory, 0o755);
  const address = "127.0.0.1";
  const placement: Partial<BalancerLayout> = {
    listenAddress: address,
    runDirectory: directory,
    temporaryDirectory: directory,
    accessLog: join(directory, "access.log"),
    status: { address, port: ports.status, networks: ["127.0.0.0/8"] },
    metrics: { address, port: ports.metrics },
    requestsPort: ports.requests,
  };
  const nodes = members.map(({ id, ports: { api } }) => ({
    id,
    host: address,
    port: api,
    secure: false,
    role: "member" as const,
    weight: getRoleWeight(spec, "member"),
  }));
  const files = { balancer: join(directory, "balancer.yaml"), nginx: join(directory, "nginx.conf") };
  await writeFile(files.nginx, nginxConfig(spec, nodes, placement));
  await writeFile(files.balancer, balancerConfig(spec, nodes, placement, files.nginx));
  const program = await startProgram(test, {
    command: nodeCommand,
    args: ["balance", "--config", files.balancer],
    address: `${address}:${ports.status}`,
    ready: "/stub_status",
  }).finally(() => {
    // Hooks run in the order of registration, and the load balancer writes to this folder until it has stopped.
    test.after(() => {
      folder[Symbol.dispose]();
    });
  });
  return {
    program,
    files,
    url: `http://${address}:${spec.loadBalancer.httpPort}`,
    metrics: `${address}:${ports.metrics}`,
    stubStatusUrl: `http://${address}:${ports.status}/stub_status`,
  };
}
