import assert from "node:assert/strict";
import { test } from "node:test";
import { layer } from "@quorumkit/schema";
import { planLosses } from "../../plan/planner/planner.ts";
import { describeLosses } from "../../plan/planner/table.ts";
import { getHostListeners } from "./listeners.ts";
import { getNodeRequirements, planNodeUnit } from "./nodes.ts";
import { formatMonitoringTunnel, formatScrapeConfig, listPrivatePorts } from "./outputs.ts";
import { type HostClusterPlan, planHostCluster } from "./spec.ts";

const [a, b, c] = ["a", "b", "c"].map((name, index) => ({
  name,
  address: `10.0.0.${index + 1}`,
  zone: `zone-${name}`,
}));
const edge = { name: "edge", address: "10.0.0.9", roles: ["gateway", "load-balancer", "monitoring"] };

function toArgs(list: readonly unknown[], more: object = {}, hosts: object = {}): Record<string, unknown> {
  return layer({ name: "orders", system: "coordinator", target: { hosts: { list, ...hosts } } }, { ...more });
}

function plan(list: readonly unknown[], more?: object, hosts?: object): HostClusterPlan {
  const { value, errors } = planHostCluster(toArgs(list, more, hosts));
  assert.deepEqual(errors, []);
  return value ?? assert.fail();
}

test("the roles determine the nodes and the services, and everything requires authentication and TLS", () => {
  const { spec, plan: planned, hosts } = plan([edge, a, b, c]);
  assert.deepEqual(
    planned.nodes.map(({ id, role, config }) => [id, role, config.node.address, config.node.zone]),
    [
      ["orders-a", "member", "10.0.0.1", "zone-a"],
      ["orders-b", "member", "10.0.0.2", "zone-b"],
      ["orders-c", "member", "10.0.0.3", "zone-c"],
      ["orders-edge", "gateway", "10.0.0.9", undefined],
    ],
  );
  assert.deepEqual(Object.keys(hosts[0]?.units ?? {}), [
    "node-exporter",
    "load-balancer",
    "alertmanager",
    "prometheus",
    "grafana",
  ]);
  assert.deepEqual(
    [spec.security.auth.enabled, spec.api.tls.enabled, spec.loadBalancer.tls.enabled],
    [true, true, true],
  );
  assert.match(JSON.stringify(hosts[0]?.units["load-balancer"]?.files), /proxy_ssl_verify on/);
});

test("replacing a host, or reordering the list, restarts no other node", () => {
  const getRestarts = (list: readonly unknown[]) => {
    const { spec, plan: planned } = plan(list);
    const staying = planned.nodes.filter(({ id }) => id !== "orders-a").toSorted((x, y) => x.id.localeCompare(y.id));
    return staying.map((node) => [node.coldChecksum, planNodeUnit(spec, node)]);
  };
  const balanced = { ...a, roles: ["member", "load-balancer"] };
  assert.deepEqual(getRestarts([c, b, { ...balanced, address: "10.0.0.7" }]), getRestarts([balanced, b, c]));
});

test("each system's members get their engine, and only GPUs loosen the unit", () => {
  const getUnit = (more: object, index = 0) => {
    const { spec, plan: planned } = plan([a, b, c, edge], more);
    return planNodeUnit(spec, planned.nodes[index] ?? assert.fail());
  };
  assert.deepEqual(getUnit({ system: "grape" }).programs, ["etcd", "weaviate"]);
  assert.deepEqual(getUnit({ system: "grape" }, 3).programs, []);
  assert.deepEqual(getUnit({ consensus: { binary: "/usr/bin/etcd" } }).programs, []);
  const cpu = getUnit({ system: "ollamamax" });
  assert.deepEqual([cpu.programs, cpu.gpus, "PrivateDevices" in cpu.settings], [["etcd", "ollama"], false, false]);
  const gpu = getUnit({ system: "ollamamax", modelServers: { gpus: { count: 1 } } });
  assert.partialDeepStrictEqual(gpu, { gpus: true, settings: { PrivateDevices: "no", ProtectClock: "no" } });
});

test("programs that the hosts have are required instead of installed", () => {
  const binaries = {
    nginx: "/bin/n",
    prometheus: "/bin/p",
    alertmanager: "/bin/a",
    grafana: "/bin/g",
    nodeExporter: "/bin/e",
  };
  const units = Object.values(plan([edge, a], { consensus: { engine: "etcd" } }, { binaries }).hosts[0]?.units ?? {});
  assert.deepEqual(
    units.flatMap(({ programs }) => programs),
    [],
  );
  assert.deepEqual(new Set(units.flatMap(({ requires }) => requires)), new Set(Object.values(binaries)));
});

test("the firewall closes the private ports to all but the hosts and the allowed networks", () => {
  const firewall = { enabled: true, allow: ["fd00::/8"] };
  const planned = plan([a, b, c], { system: "grape" }, { firewall });
  const rules = JSON.stringify(planned.hosts[0]?.units.firewall?.files);
  for (const line of ["ip saddr 10.0.0.3 accept", "ip6 saddr fd00::/8 accept", "8382", "2380"])
    assert.ok(rules.includes(line), line);
  assert.ok(!rules.includes("8443"), "without a load balancer, clients need the API");
  assert.ok(listPrivatePorts(planned).includes("8382/tcp,udp weaviate gossip"));
  assert.ok(listPrivatePorts(plan([a, b, c, edge])).includes("8443/tcp api-tls"));
});

test("a host must have the glibc of its workload, and be reachable at the ports that its peers use", () => {
  const getRequirements = (system: string) =>
    getNodeRequirements(plan([a, b, c], { system }).hosts[0]?.node ?? assert.fail());
  assert.deepEqual(getRequirements("coordinator"), { peerPorts: [8443, 2379, 2380], minimumGlibc: undefined });
  assert.equal(getRequirements("grape").minimumGlibc, "2.34");
});

test("describes how to reach the monitoring host, or what an existing Prometheus must scrape", () => {
  const ssh = {
    sshUser: "deploy",
    sshPort: 22,
    jumpHost: "bastion",
    identityFile: "/k/id",
    knownHostsFile: "/k/known",
  };
  const tunnel = formatMonitoringTunnel(plan([a, b, c, { ...edge, sshHost: "edge.example", sshPort: 2222 }], {}, ssh));
  assert.match(tunnel ?? "", /^ssh -N -L 9190:\S+ .* -p 2222 -i \/k\/id .*-J deploy@bastion deploy@edge\.example$/);
  assert.match(formatScrapeConfig(plan([a, b, c])), /^scrape_configs:[^]*10\.0\.0\.3:9090[^]*instance: orders-c/);
});

test("the hosts' zones feed the failure planner", () => {
  const table = describeLosses(planLosses(plan([a, b, { ...c, zone: "zone-a" }, edge]).spec)).join("\n");
  assert.match(table, /^any host +pause.*\nzone zone-a +stop.*\nzone zone-b +pause/m);
  assert.match(table, /host edge, which has the only load balancer/);
});

test("rejects what hosts cannot deploy, and names the option", () => {
  const cases: [string, Record<string, unknown>][] = [
    ["target.hosts.list", toArgs([])],
    ["members", toArgs([a, b])],
    ["members", toArgs([a, b, c], { members: 5 })],
    ["target.hosts.list.2.name", toArgs([a, b, { ...c, name: "a" }])],
    ["target.hosts.list.2.address", toArgs([a, b, { ...c, address: "10.0.0.1" }])],
    ["target.hosts.list.0.address", toArgs([{ ...a, address: "127.0.0.1" }])],
    ["target.hosts.list.0.address", toArgs([{ ...a, address: "a.example" }], {}, { firewall: { enabled: true } })],
    ["target.hosts.list.0.address", toArgs([{ ...a, address: "a.example" }], {}, { listenOn: "address" })],
    ["target.hosts.list.0.roles", toArgs([{ ...a, roles: ["member", "gateway"] }, b, c])],
    ["load_balancer.enabled", toArgs([a], { loadBalancer: { enabled: true } })],
    ["observability.prometheus.enabled", toArgs([a], { observability: { prometheus: { enabled: true } } })],
    ["observability.prometheus.port", toArgs([a, b, c, edge], { observability: { prometheus: { port: 9090 } } })],
    ["placement.zones", toArgs([a], { placement: { zones: ["x"] } })],
    ["backup.storage.type", toArgs([a, b, c], { backup: { enabled: true } })],
  ];
  for (const [path, args] of cases)
    assert.deepEqual(
      planHostCluster(args).errors.map((error) => error.path),
      [path],
    );
});

test("the load balancer's unit changes with the certificate's paths, which a reload rejects", () => {
  const planBalancer = (loadBalancer: object) =>
    plan([edge, a], { loadBalancer }).hosts[0]?.units["load-balancer"] ?? assert.fail();
  const own = (directory: string) => ({ tls: { certFile: `${directory}/a.pem`, keyFile: `${directory}/b.pem` } });
  const variants = [{}, { tls: { enabled: false } }, own("/etc/tls"), own("/srv/tls")];
  const settings = variants.map((variant) => JSON.stringify(planBalancer(variant).settings));
  assert.equal(new Set(settings).size, variants.length);
  assert.deepEqual(planBalancer({ strategy: "adaptive" }).settings, planBalancer({}).settings);
});

test("a service sees the home directories only if it has a file there", () => {
  const loadBalancer = { tls: { certFile: "/home/tls/a.pem", keyFile: "/home/tls/b.pem" } };
  const units = plan([edge, a], { loadBalancer }).hosts[0]?.units;
  assert.equal(units?.["load-balancer"]?.settings["ProtectHome"], "read-only");
  assert.equal(units.prometheus?.settings["ProtectHome"], undefined);
});

test("warns about paths in the temporary directories, which are private to a unit", () => {
  const { warnings } = planHostCluster(toArgs([a], { storage: { dataDir: "/tmp/data", tempDir: "/var/tmp" } }));
  const paths = warnings.filter(({ rule }) => rule === "unit-has-private-tmp").map(({ path }) => path);
  assert.deepEqual(paths, ["storage.data_dir"]);
});

test("with listen_on: address, only the load balancer's clients and two ports of Weaviate use all addresses", () => {
  const listWildcards = ({ hosts }: HostClusterPlan) =>
    new Set(hosts.flatMap(({ ports }) => ports).flatMap(({ host, what }) => (host === "0.0.0.0" ? [what] : [])));
  const more = { system: "grape", loadBalancer: { access: { metricsNetworks: ["10.0.0.0/8"] } } };
  const planned = plan([edge, a, b, c], more, { listenOn: "address" });
  const expected = ["load balancer http", "load balancer https", "weaviate grpc", "weaviate data"];
  assert.deepEqual(listWildcards(planned), new Set(expected));
  assert.deepEqual(
    planned.plan.nodes.map(({ config }) => config.api.host),
    ["10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.9"],
  );
  const { "load-balancer": balancer, "node-exporter": exporter } = planned.hosts[0]?.units ?? {};
  assert.equal(exporter?.healthCheck, "http://10.0.0.9:9100/");
  assert.equal(balancer?.reloadMetrics, "http://10.0.0.9:9101/metrics");
  assert.match(JSON.stringify(balancer.files), /proxy_pass http:\/\/10\.0\.0\.9:9101;/);

  const byDefault = plan([edge, a, b, c], more);
  assert.ok(byDefault.hosts.every(({ ports }) => ports.every(({ host }) => !host.startsWith("10."))));
  assert.notDeepEqual(byDefault.hosts[0]?.units["load-balancer"]?.settings, balancer.settings, "it must restart");
});

test("a warning names each port that is open without authentication", () => {
  const listOpen = (...args: Parameters<typeof toArgs>) =>
    planHostCluster(toArgs(...args))
      .warnings.filter(({ rule }) => rule === "host-ports-are-protected")
      .map(({ message }) => /hosts: (.*)\. Fix/.exec(message)?.[1]);
  const firewall = { enabled: true };
  assert.deepEqual(listOpen([a, b, c, edge], { system: "grape" }), [
    "8300 (weaviate raft), 8301 (weaviate raft-rpc), 8382 (weaviate gossip), 9091 (metrics), 9100 (node exporter), " +
      "9101 (load balancer metrics), 9113 (load balancer nginx exporter)",
  ]);
  assert.deepEqual(listOpen([a, b, c, edge], { system: "grape" }, { firewall }), []);
  assert.deepEqual(listOpen([a, b, c, edge], { system: "grape" }, { listenOn: "address" }), []);
  assert.deepEqual(listOpen([a, b, { ...c, address: "203.0.113.3" }], {}, { listenOn: "address" }), ["9090 (metrics)"]);
  assert.deepEqual(listOpen([a, b, c], { system: "ollamamax" }, { firewall }), ["5353 (mDNS over UDP)"]);
  assert.deepEqual(listOpen([a, b, c], { system: "ollamamax" }, { listenOn: "address" }), []);
  const withoutAuth = { security: { auth: { enabled: false } } };
  assert.deepEqual(listOpen([a, b, c, edge], withoutAuth, { firewall }), ["443 (load-balancer)"]);
});

test("the listeners include the exporters", () => {
  const listeners = getHostListeners(plan([a, b, c, edge], {}, { firewall: { enabled: true } }));
  assert.deepEqual(
    listeners.find(({ port }) => port === 9100),
    { what: "node exporter", host: "0.0.0.0", port: 9100, needs: "no authentication, closed by the firewall" },
  );
});
