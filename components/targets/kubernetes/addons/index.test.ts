import assert from "node:assert/strict";
import { test } from "node:test";
import { parse } from "yaml";
import { deferred } from "../object.ts";
import { planNodes } from "../nodes/index.ts";
import { addonProblems, planAddons, planServices } from "./index.ts";
import { ignoredReceiverWarnings } from "./operator.ts";
import { createLayout, getObjectFields, onKubernetes, getPodSpec } from "./testing/layouts.ts";

const balancer = [
  "load-balancer-config",
  "load-balancer-config-2",
  "load-balancer-secret",
  "load-balancer",
  "load-balancer-service",
  "load-balancer-budget",
];
const dashboards = ["cluster", "consensus", "node", "tasks", "load-balancer", "fault-tolerance", "backups", "slo"].map(
  (name) => `dashboard-quorumkit-coordinator-${name}`,
);
const alertmanager = ["alertmanager-secret", "alertmanager", "alertmanager-service"];
const prometheus = ["prometheus-config", "prometheus", "prometheus-service"];
const grafana = ["grafana-config", "grafana-secret", "grafana", "grafana-service"];
const monitors = ["monitor-nodes", "rules", "monitor-load-balancer"];

function getKeys(more = {}, monitoring: "bundled" | "operator" = "bundled"): string[] {
  return planServices(createLayout(more, monitoring)).map(({ key }) => key);
}

test("plans the services that the spec enables, as on a Docker host", () => {
  assert.deepEqual(getKeys(), [...balancer, "public", ...dashboards, ...alertmanager, ...prometheus, ...grafana]);
  assert.deepEqual(getKeys({}, "operator"), [...balancer, "public", ...dashboards, ...monitors]);
  assert.deepEqual(getKeys({ load_balancer: { enabled: false }, monitoring: { alerting_enabled: false } }), [
    "public",
    ...dashboards.filter((key) => !key.endsWith("load-balancer")),
    ...prometheus,
    ...grafana,
  ]);
  for (const monitoring of ["bundled", "operator"] as const) {
    assert.deepEqual(getKeys({ monitoring: { enabled: false } }, monitoring), [...balancer, "public"]);
    const off = { observability: { prometheus: { enabled: false } } };
    assert.deepEqual(getKeys(off, monitoring), [...balancer, "public"]);
  }
  const withoutGrafana = { observability: { grafana: { enabled: false } } };
  assert.deepEqual(getKeys(withoutGrafana), [...balancer, "public", ...alertmanager, ...prometheus]);
  assert.deepEqual(getKeys(withoutGrafana, "operator"), [...balancer, "public", ...monitors]);
});

test("every object is unique and comes after its dependencies", () => {
  for (const monitoring of ["bundled", "operator"] as const) {
    const layout = createLayout(
      { gateways: 1, ...onKubernetes({ ingress: { kind: "ingress", host: "a.example.com" } }) },
      monitoring,
    );
    const nodes = planNodes(layout);
    const addons = planAddons(layout);
    const objects = [...nodes, ...addons];
    const seen = new Set(nodes.map(({ key }) => key));
    for (const { key, after } of addons) {
      assert.deepEqual(
        after.filter((needed) => !seen.has(needed)),
        [],
        key,
      );
      seen.add(key);
    }
    const names = objects.map(({ manifest: { kind, metadata } }) => `${kind} ${metadata.name}`);
    assert.equal(new Set(names).size, objects.length);
    assert.equal(seen.size, objects.length);
  }
});

test("load balancers are spread over nodes, and only the exporter in the same pod can read nginx's status", () => {
  const objects = planServices(createLayout());
  assert.equal(getObjectFields(objects, "load-balancer").spec["replicas"], 2);
  const pod = getPodSpec(objects, "load-balancer");
  assert.deepEqual(
    pod.containers.map(({ name, ports }) => [name, ports]),
    [
      [
        "load-balancer",
        [
          { name: "http", containerPort: 80 },
          { name: "https", containerPort: 443 },
          { name: "metrics", containerPort: 9101 },
          { name: "nginx", containerPort: 9113 },
        ],
      ],
    ],
  );
  const withSidecar = planServices(
    createLayout({ observability: { nginx_exporter: { image: "mirror.example/exporter:1" } } }),
  );
  assert.equal(
    getPodSpec(withSidecar, "load-balancer").containers[1]?.args?.[0],
    "--nginx.scrape-uri=http://127.0.0.1:8088/stub_status",
  );
  assert.partialDeepStrictEqual(pod["topologySpreadConstraints"], [
    { topologyKey: "topology.kubernetes.io/zone", whenUnsatisfiable: "ScheduleAnyway" },
    { topologyKey: "kubernetes.io/hostname", whenUnsatisfiable: "DoNotSchedule", nodeTaintsPolicy: "Honor" },
  ]);
  // 35 s for its own shutdown, plus 5 s for draining.
  assert.equal(pod["terminationGracePeriodSeconds"], 40);
  const { nodes } = parse(getObjectFields(objects, "load-balancer-config").data?.["balancer.yaml"] ?? "") as {
    nodes: { host: string; port: number }[];
  };
  assert.deepEqual(
    nodes.map(({ host, port }) => `${host}:${port}`),
    [1, 2, 3].map((number) => `orders-${number}.orders-nodes.orders.svc.cluster.local:8080`),
  );
  assert.match(
    getObjectFields(objects, "load-balancer-config-2").data?.["nginx.conf"] ?? "",
    /listen 127\.0\.0\.1:8088;/,
  );
  const { maxUnavailable, selector } = getObjectFields(objects, "load-balancer-budget").spec;
  const labels = { "app.kubernetes.io/instance": "orders", "app.kubernetes.io/component": "load-balancer" };
  assert.deepEqual([maxUnavailable, selector], [1, { matchLabels: labels }]);
  const singleNode = planServices(
    createLayout({ observability: { nginx_exporter: { enabled: false } }, ...onKubernetes({ balancers: 1 }) }),
  );
  assert.equal(getPodSpec(singleNode, "load-balancer").containers.length, 1);
  assert.deepEqual(getObjectFields(singleNode, "load-balancer-service").spec["ports"], [
    { name: "metrics", port: 9101, targetPort: "metrics", protocol: "TCP" },
  ]);
});

test("clients get one Service of the requested type", () => {
  const getPublicService = (load_balancer = {}, more = {}, api = {}) =>
    getObjectFields(planServices(createLayout({ load_balancer, api, ...onKubernetes(more) })), "public");
  const port = (name: string, number: number, targetPort = name) => ({
    name,
    port: number,
    targetPort,
    protocol: "TCP",
  });
  const selector = { "app.kubernetes.io/instance": "orders", "app.kubernetes.io/component": "load-balancer" };
  const tls = { enabled: true, cert_file: "/etc/o/tls.crt", key_file: "/etc/o/tls.key" };
  const created = getPublicService({}, { annotations: { "example.com/pool": "a" } });
  assert.deepEqual(created.metadata.annotations, { "example.com/pool": "a" });
  assert.deepEqual(created.spec, {
    type: "LoadBalancer",
    selector,
    ports: [port("http", 80), port("https", 443)],
    externalTrafficPolicy: "Local",
  });
  assert.deepEqual(getPublicService({ service_type: "ClusterIP", tls, https_port: 8443 }).spec, {
    type: "ClusterIP",
    selector,
    ports: [port("http", 80), port("https", 8443)],
  });
  const nodePort = getPublicService({ service_type: "NodePort", tls }, { node_port: 30_443 }).spec;
  assert.deepEqual(nodePort["ports"], [port("http", 80), { ...port("https", 443), nodePort: 30_443 }]);
  assert.equal(nodePort["externalTrafficPolicy"], "Cluster");
  const configured = getPublicService(
    { service_type: "NodePort" },
    { network_policies: { client_networks: ["10.0.0.0/8"] } },
  ).spec;
  assert.equal(configured["externalTrafficPolicy"], "Local");
  const bare = getPublicService({ enabled: false }, {}, { tls, plain_http: "redirect" });
  assert.deepEqual(bare.spec["ports"], [port("http", 80, "api"), port("https", 443, "api-tls")]);
  const nodes = getObjectFields(planNodes(createLayout()), "client").spec["selector"];
  assert.deepEqual(bare.spec["selector"], nodes);
});

interface ScrapeConfig {
  job_name: string;
  static_configs?: { targets: string[]; labels: Record<string, string> }[];
  dns_sd_configs?: { names: string[]; type: string }[];
}

test("Prometheus scrapes members by name and discovers dynamic pods through their Service", () => {
  const getJobs = (more = {}) => {
    const text = getObjectFields(planServices(createLayout(more)), "prometheus-config").data?.["prometheus.yml"] ?? "";
    return (parse(text) as { scrape_configs: ScrapeConfig[] }).scrape_configs.map((job) => [
      job.job_name,
      (job.static_configs ?? []).map(({ targets, labels }) =>
        [targets[0], labels["cluster"], labels["instance"]].join(" "),
      ),
      (job.dns_sd_configs ?? []).flatMap(({ names }) => names),
    ]);
  };
  const addons = [
    ["prometheus", ["localhost:9090 orders prometheus"], []],
    ["alertmanager", ["orders-alertmanager:19093 orders alertmanager"], []],
    ["load-balancer", [], ["_metrics._tcp.orders-load-balancer.prod.svc.cluster.local"]],
    ["nginx", [], ["_nginx._tcp.orders-load-balancer.prod.svc.cluster.local"]],
  ];
  const more = { observability: { alertmanager: { port: 19_093 } }, ...onKubernetes({ namespace: "prod" }) };
  const node = (id: string) => `${id}.orders-nodes.prod.svc.cluster.local:9090 orders ${id}`;
  const members = ["orders-1", "orders-2", "orders-3"].map(node);
  assert.deepEqual(getJobs({ ...more, gateways: 1 }), [
    ["coordinator", [...members, node("orders-gateway-1")], []],
    ...addons,
  ]);
  assert.deepEqual(getJobs({ ...more, autoscaling: { enabled: true } }), [
    ["coordinator", members, ["_metrics._tcp.orders-nodes.prod.svc.cluster.local"]],
    ...addons,
  ]);
});

test("HTTPS metrics are verified with the spec's CA, which is the only file mounted", () => {
  const tls = { enabled: true, cert_file: "/etc/o/tls.crt", key_file: "/etc/o/tls.key", ca_file: "/etc/o/ca.crt" };
  const more = {
    api: { tls },
    monitoring: { tls: true },
    ...onKubernetes({ mounts: [{ secret: "api", directory: "/etc/o" }], monitoring: { labels: { release: "x" } } }),
  };
  const pod = getPodSpec(planServices(createLayout(more)), "prometheus");
  assert.deepEqual(
    pod.volumes.find(({ name }) => name === "mount-1"),
    {
      name: "mount-1",
      secret: { secretName: "api", items: [{ key: "ca.crt", path: "ca.crt" }], defaultMode: 0o440 },
    },
  );
  const monitor = getObjectFields(planServices(createLayout(more, "operator")), "monitor-nodes");
  assert.equal(monitor.kind, "PodMonitor");
  assert.equal(monitor.metadata.labels["release"], "x");
  assert.deepEqual(monitor.spec["podMetricsEndpoints"], [
    {
      port: "metrics",
      path: "/metrics",
      interval: "15s",
      scheme: "https",
      tlsConfig: {
        ca: { secret: { name: "api", key: "ca.crt" } },
        serverName: "orders-1.orders-nodes.orders.svc.cluster.local",
      },
      relabelings: [
        { targetLabel: "cluster", replacement: "orders" },
        { targetLabel: "job", replacement: "coordinator" },
        { sourceLabels: ["__meta_kubernetes_pod_name"], targetLabel: "instance" },
      ],
    },
  ]);
  const nodes = getObjectFields(planNodes(createLayout(more)), "nodes").spec.template?.spec.containers[0];
  assert.ok((nodes?.["ports"] as { name: string }[]).some(({ name }) => name === "metrics"));
});

test("uses the same rules as other targets, without alerts for services that the kit does not run", () => {
  const getAlerts = (groups: { rules: { alert?: string; expr: string; labels?: Record<string, string> }[] }[]) =>
    groups.flatMap(({ rules }) => rules.filter(({ alert }) => alert !== undefined));
  const bundled = getObjectFields(planServices(createLayout()), "prometheus-config").data?.["rules.orders.yaml"] ?? "";
  const { groups } = parse(bundled) as { groups: Parameters<typeof getAlerts>[0] };
  const operated = getObjectFields(planServices(createLayout({}, "operator")), "rules");
  assert.equal(operated.kind, "PrometheusRule");
  const absent = (rules: ReturnType<typeof getAlerts>) =>
    rules.filter(({ alert }) => alert === "TargetAbsent").map(({ expr }) => /job="([^"]+)"/.exec(expr)?.[1]);
  assert.deepEqual(absent(getAlerts(groups)), ["coordinator", "load-balancer", "nginx", "alertmanager"]);
  const wire = getAlerts(operated.spec["groups"] as Parameters<typeof getAlerts>[0]);
  assert.deepEqual(absent(wire), ["coordinator", "load-balancer", "nginx"]);
  assert.equal(
    wire.some(({ alert }) => alert === "QuorumLost"),
    true,
  );
  const withoutAlerts = getObjectFields(
    planServices(createLayout({ monitoring: { alerting_enabled: false } }, "operator")),
    "rules",
  );
  assert.deepEqual(getAlerts(withoutAlerts.spec["groups"] as Parameters<typeof getAlerts>[0]), []);
});

test("custom rules get their own PrometheusRule, and an invalid one is a problem", () => {
  const withRule = (expr: string) => ({ observability: { alerts: { rules: [{ alert: "Backlog", expr }] } } });
  const operated = planServices(createLayout(withRule("up > 5"), "operator"));
  assert.match(JSON.stringify(getObjectFields(operated, "custom-rules").spec), /"alert":"Backlog","expr":"up > 5"/);
  assert.doesNotMatch(JSON.stringify(getObjectFields(operated, "rules").spec), /"Backlog"/);
  const bundled = getObjectFields(planServices(createLayout(withRule("up > 5"))), "prometheus-config");
  assert.match(bundled.data?.["rules.orders.yaml"] ?? "", /alert: "?Backlog/);
  const paths = addonProblems(createLayout(withRule("rate(up)"))).map(({ path }) => path);
  assert.deepEqual(paths, ["observability.alerts.rules[0].expr"]);
});

test("warns about receivers if the operator is used", () => {
  const more = { observability: { alertmanager: { receivers: [{ name: "team", url: "https://example.com/hook" }] } } };
  const paths = ignoredReceiverWarnings(createLayout(more, "operator")).map(({ path }) => path);
  assert.deepEqual(paths, ["observability.alertmanager.receivers"]);
  assert.deepEqual(ignoredReceiverWarnings(createLayout(more)), []);
});

test("each dashboard has a labelled ConfigMap that the bundled Grafana mounts", () => {
  const objects = planServices(createLayout());
  const [first = ""] = dashboards;
  const { metadata, data } = getObjectFields(objects, first);
  assert.equal(metadata.labels["grafana_dashboard"], "1");
  assert.deepEqual(Object.keys(data ?? {}), ["quorumkit-coordinator-cluster.json"]);
  const volume = getPodSpec(objects, "grafana").volumes.find(({ name }) => name === "files-2");
  assert.deepEqual(volume, {
    name: "files-2",
    projected: { sources: dashboards.map((key) => ({ configMap: { name: `orders-${key}` } })) },
  });
  const dashboardMaps = objects.filter(({ manifest }) =>
    JSON.stringify(manifest["data"] ?? {}).includes("schemaVersion"),
  );
  assert.deepEqual(
    dashboardMaps.map(({ key }) => key),
    dashboards,
  );
  for (const { key, manifest } of dashboardMaps) assert.ok(JSON.stringify(manifest["data"]).length < 500_000, key);
});

test("a generated password is substituted at creation, and one from the spec appears only in its Secret", () => {
  const planWithGrafana = (more = {}) => planServices(createLayout(more));
  assert.deepEqual(getObjectFields(planWithGrafana(), "grafana-secret").stringData, {
    "admin-password": deferred("grafana-password"),
  });
  const secret = "correct-horse-battery";
  const objects = planWithGrafana({ observability: { grafana: { admin_password: secret } } });
  assert.deepEqual(
    objects.filter(({ manifest }) => JSON.stringify(manifest).includes(secret)).map(({ key }) => key),
    ["grafana-secret"],
  );
});

test("alert receivers are in a Secret, whether or not they have a URL", () => {
  const url = "https://example.com/hook-1234";
  const receivers = [{ name: "a", url }];
  for (const more of [{}, { observability: { alertmanager: { receivers } } }]) {
    const objects = planServices(createLayout(more));
    assert.equal(objects.find(({ key }) => key === "alertmanager-secret")?.secret, true);
    assert.ok(
      !objects.some(({ key, manifest }) => key !== "alertmanager-secret" && JSON.stringify(manifest).includes(url)),
    );
  }
});

test("both kinds of monitoring record the signals that gateways scale on, also without alerting", () => {
  const policies = ["requests_in_flight", "queue_depth"].map((metric) => ({
    name: metric,
    metric,
    threshold: 9,
    action: "scale_up",
  }));
  const more = {
    system: "ollamamax",
    autoscaling: { enabled: true, policies },
    monitoring: { alerting_enabled: false },
  };
  const { groups } = getObjectFields(planAddons(createLayout(more, "operator")), "rules").spec;
  const nodes = 'cluster="orders",job="ollama-distributed",namespace="orders"';
  const labels = { namespace: "orders", cluster: "orders" };
  assert.deepEqual((groups as { rules: unknown }[]).at(-1)?.rules, [
    {
      record: "quorumkit:autoscaling:requests_in_flight",
      expr: `avg_over_time(sum(ollama_requests_in_flight{${nodes},instance=~"orders-gateway-[0-9]+"})[1m:15s])`,
      labels,
    },
    {
      record: "quorumkit:autoscaling:queue_depth",
      expr: `avg_over_time(sum(ollama_inference_queued{${nodes}})[1m:15s])`,
      labels,
    },
  ]);
  assert.match(JSON.stringify(planAddons(createLayout(more))), /record: quorumkit:autoscaling:queue_depth/);
});
