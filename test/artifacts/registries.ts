/** Starts MAIF for the tests of registry clients: a single node, or three members behind the real load balancer. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { readClusterSpec } from "@quorumkit/schema";
import { startBalancer } from "../support/balancer.ts";
import { freePorts } from "../support/ports.ts";
import { createNodeSetup, RunningCluster, spawnNode } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";

type Config = Readonly<Record<string, Readonly<Record<string, unknown>>>>;

type ConfigFor = Config | ((url: string) => Config);

const resolve = (config: ConfigFor, url: string): Config => (typeof config === "function" ? config(url) : config);

/** `admin` may use every repository, and `team` only `team/*`. */
export const keys = { admin: "key-for-all-repositories", team: "key-for-one-team-only" } as const;

const permissions = ["data:read", "data:write"];

/** Requires one of {@link keys}, except for reads of `library/*`. */
export const withAuth: Config = {
  security: {
    auth: { enabled: true },
    api_keys: [
      { name: "admin", key: keys.admin, permissions },
      { name: "team", key: keys.team, permissions, repositories: ["team/*"] },
    ],
  },
  artifacts: { public_repositories: ["library/*"] },
};

/** @returns the node's host and port */
export async function startSingleNode(t: TestContext, config: ConfigFor = {}): Promise<string> {
  const setup = await createNodeSetup({ system: "maif" });
  await setup.write(resolve(config, setup.url));
  const node = await spawnNode(setup);
  t.after(async () => {
    node.process.kill();
    await node.ended;
    await setup.remove();
  });
  return new URL(setup.url).host;
}

/** @returns the load balancer's host and port, once it uses all members */
async function startBalancedCluster(
  t: TestContext,
  config: ConfigFor = {},
  loadBalancer: Readonly<Record<string, unknown>> = {},
): Promise<string> {
  const [port = 0, status = 0, metrics = 0, requests = 0] = await freePorts(4);
  const { cluster } = await RunningCluster.start(t, 3, {
    system: "maif",
    ...resolve(config, `http://127.0.0.1:${port}`),
  });
  const { value: spec, errors } = readClusterSpec({
    name: "test",
    system: "maif",
    members: 3,
    // With round robin, consecutive reads go to different members.
    load_balancer: { http_port: port, strategy: "round_robin", rate_limits: { enabled: false }, ...loadBalancer },
  });
  assert.ok(spec, JSON.stringify(errors));
  const balancer = await startBalancer(t, spec, cluster.members, { status, metrics, requests });
  await until("the load balancer uses all members", 60_000, async () => {
    const text = await (await fetch(`http://${balancer.metrics}/metrics`)).text();
    const ready = text.match(/^load_balancer_backend_ready\{.*\} 1$/gm)?.length;
    return (ready === 3 && (await fetch(`${balancer.url}/health`)).ok) || undefined;
  });
  return new URL(balancer.url).host;
}

export const topologies = [
  { name: "one node", start: startSingleNode },
  { name: "three members behind nginx", start: startBalancedCluster },
] as const;
