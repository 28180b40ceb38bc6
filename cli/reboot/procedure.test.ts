import assert from "node:assert/strict";
import { test } from "node:test";
import type { HostDriver } from "./driver.ts";
import { decideNextHost, type HostStatus } from "./next-host.ts";
import { rebootHosts } from "./procedure.ts";
import type { DeployedHost } from "./stack-state.ts";

function createHost(name: string, overrides: Partial<DeployedHost> = {}): DeployedHost {
  const ssh = { host: name, sshPort: 22, sshUser: "root" };
  const node = { id: `orders-${name}`, address: "", checksum: "" };
  return { name, ssh, node, isMember: true, services: [], isAway: false, ...overrides };
}

const edge = createHost("edge", { isMember: false, node: undefined });

/** Healthy hosts whose leader is orders-a. The members that are away do not respond. */
function observe(hosts: readonly DeployedHost[]): HostStatus[] {
  const members = hosts.flatMap(({ node, isAway }) =>
    node === undefined
      ? []
      : [{ id: node.id, voter: true, addedByApi: false, ...(isAway && { unreachable: true as const }) }],
  );
  const view = { clusterId: "1", leader: "orders-a", members };
  const response = { ready: true, reasons: [], waitingForMembers: false, checksum: "", generation: 0, version: "" };
  return hosts
    .filter(({ isAway }) => !isAway)
    .map((host) => ({
      host,
      problems: [],
      node: host.node && {
        node: host.node,
        view,
        response: { ...response, nodeId: host.node.id, lastReload: undefined },
      },
    }));
}

/** Runs the procedure, and returns the rebooted hosts and the error. */
async function run(hosts: readonly DeployedHost[], names?: string[], unhealthy?: string) {
  const rebooted: string[] = [];
  const driver: HostDriver = {
    waitForNext: (pending) => {
      const { host, blockers } = decideNextHost(pending, observe(hosts));
      return blockers.length === 0 ? Promise.resolve(host) : Promise.reject(new Error(blockers.join()));
    },
    reboot: ({ name }) => Promise.resolve(void rebooted.push(name)),
    waitUntilHealthy: ({ name }) => (name === unhealthy ? Promise.reject(new Error("unhealthy")) : Promise.resolve()),
  };
  const operator = { log: () => undefined, confirm: () => Promise.resolve() };
  const error = await rebootHosts(hosts, { names, signal: new AbortController().signal }, driver, operator).then(
    () => "",
    (cause: unknown) => (cause as Error).message,
  );
  return { rebooted, error };
}

const a = createHost("a");
const b = createHost("b");
const c = createHost("c");
const d = createHost("d");
const away = createHost("e", { isAway: true });

test("hosts without a member go first, the leader goes last, and a host that is away is skipped", async () => {
  assert.deepEqual(await run([a, b, c, d, away, edge]), { rebooted: ["edge", "d", "c", "b", "a"], error: "" });
  assert.deepEqual(await run([a, b, c, edge], ["a", "b"]), { rebooted: ["b", "a"], error: "" });
  assert.deepEqual(await run([a]), { rebooted: ["a"], error: "" });
});

test("no member stops if the quorum needs it", async () => {
  const { rebooted, error } = await run([a, b, away]);
  assert.deepEqual(rebooted, []);
  assert.match(error, /^orders-b may not stop: 1 of 3 members would be ready.*not ready: orders-e\n.*--host a b$/);
  assert.deepEqual((await run([a, b, c, { ...d, isAway: true }, away])).rebooted, []);
});

test("the first problem ends the command, which names the remaining hosts", async () => {
  assert.deepEqual(await run([a, b, c], undefined, "c"), {
    rebooted: ["c"],
    error: "unhealthy\nTo continue, run this command with --host a b",
  });
});

test("a host that is unknown or away is rejected before any reboot", async () => {
  const hosts = [a, b, c, d, away];
  assert.deepEqual(await run(hosts, ["a", "x"]), {
    rebooted: [],
    error: "the cluster has no host x. Its hosts are a, b, c, d, e.",
  });
  assert.match((await run(hosts, ["a", "e"])).error, /^host e is marked as away/);
});

test("a host's own problems do not block its reboot, unless it is unavailable", () => {
  const decide = (changes: Record<string, Partial<HostStatus>>): string[] => {
    const statuses = observe([a, b, c, edge]).map((status) => ({ ...status, ...changes[status.host.name] }));
    return decideNextHost([edge], statuses).blockers;
  };
  assert.deepEqual(decide({ edge: { problems: ["nginx is down"] } }), []);
  assert.deepEqual(decide({ edge: { unavailable: "it is shutting down" } }), ["host edge: it is shutting down"]);
  assert.deepEqual(decide({ b: { problems: ["orders-b is not ready"] } }), ["host b: orders-b is not ready"]);
});
