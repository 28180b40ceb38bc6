/** Options reach the config of the engines. Each has its own non-default value, so that swapped fields fail. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { layer, valueAt } from "@quorumkit/schema";
import { parse } from "yaml";
import type { PlannedService } from "./plan/service.ts";
import { planCompose } from "./targets/compose/spec.ts";
import { getObject } from "./targets/kubernetes/nodes/testing/layouts.ts";
import { planKubernetes } from "./targets/kubernetes/plan.ts";
import { certificateSubjects } from "./targets/kubernetes/preflight.ts";

/** The options that Compose and Kubernetes share. */
const shared = {
  name: "orders",
  system: "ollamamax",
  members: 3,
  monitoring: { scrapeInterval: "21s", metricsRetention: "22d" },
  resources: { requests: { cpu: "300m", memory: "1Gi" }, limits: { cpu: "3", memory: "5Gi" } },
  modelServers: { image: "acme/ollama:1" },
  loadBalancer: { image: "acme/balancer:1", httpPort: 8001, httpsPort: 8002, memberWeight: 4 },
  observability: {
    prometheus: { image: "acme/prometheus:1", port: 8003 },
    alertmanager: { image: "acme/alertmanager:1", port: 8004 },
    grafana: { image: "acme/grafana:1", port: 8005, hostName: "grafana.example.com" },
    nginxExporter: { image: "acme/nginx-exporter:1" },
  },
};

describe("on Compose", () => {
  const { value, errors } = planCompose(
    layer(shared, {
      target: { kind: "compose", compose: { image: "acme/node:1", stopTimeout: "41s", openFiles: 4_242 } },
      modelServers: { gpus: { count: 2, driver: "cdi" } },
      security: { tls: { ciphers: ["ECDHE-RSA-AES256-GCM-SHA384"], preferServerCiphers: true } },
      loadBalancer: {
        strategy: "adaptive",
        hashKey: "client",
        serverName: "orders.example.com",
        trustedProxies: ["10.9.0.0/16"],
        http2: false,
        maxBodySize: "3Mi",
        requestBuffering: false,
        securityHeaders: false,
        tls: { enabled: true, minVersion: "TLSv1.3" },
        healthCheck: {
          interval: "3s",
          timeout: "2s",
          failureThreshold: 5,
          recoveryThreshold: 6,
          failTimeout: "7s",
          logRequests: true,
        },
        adaptive: { primary: "least_connections", fallback: "round_robin", switchThreshold: "80ms", interval: "90s" },
        timeouts: { connect: "11s", send: "12s", read: "13s", search: "14s", inference: "15m" },
        rateLimits: {
          zoneSize: "2Mi",
          api: { requestsPerSecond: 31, burst: 32 },
          search: { requestsPerSecond: 33, burst: 34 },
          credential: { requestsPerSecond: 35, burst: 36 },
        },
        connections: {
          perWorker: 10_000,
          keepAlive: 42,
          perClient: 43,
          streams: 62,
          transfers: 63,
          perNode: 44,
        },
        cache: { enabled: true, path: "/srv/cache", ttl: "51s", maxSize: "8Mi", inactive: "53s", zoneSize: "4Mi" },
      },
      observability: {
        nodeExporter: { image: "acme/node-exporter:1" },
        alertmanager: {
          groupBy: ["instance"],
          groupWait: "7s",
          groupInterval: "8m",
          repeatInterval: "9h",
          inhibition: false,
          watchdogUrl: "https://example.com/ping",
          receivers: [{ name: "team", url: "https://example.com/team", severities: ["warning"], sendResolved: false }],
        },
      },
    }),
  );
  const services = value?.services.services ?? assert.fail(JSON.stringify(errors));
  const getService = (name: string): PlannedService => services.find((each) => each.name === name) ?? assert.fail(name);
  const getFile = (service: string, name: string): string => {
    const files = getService(service).files.flatMap((directory) => directory.files);
    const content = files.find((file) => file.name === name)?.content;
    return content !== undefined && "text" in content ? content.text : assert.fail(name);
  };
  const nginx = getFile("load-balancer", "nginx.conf");

  /** Asserts that the first nginx block with this head has these directives itself, not in a nested block. */
  function assertDirectives(head: string, expected: readonly string[]): void {
    const lines = nginx.split("\n");
    const start = lines.findIndex((line) => line.trim() === `${head} {`);
    const indent = /^ */.exec(lines[start] ?? assert.fail(`no block ${head}`))?.[0] ?? "";
    const body = lines.slice(start + 1, lines.indexOf(`${indent}}`, start));
    const missing = expected.filter((directive) => !body.includes(`${indent}    ${directive};`));
    assert.deepEqual(missing, [], head);
  }

  test("nginx has the limits, timeouts and cache settings", () => {
    assertDirectives("events", ["worker_connections 10250"]);
    assertDirectives("http", [
      "client_max_body_size 3145728",
      "set_real_ip_from 10.9.0.0/16",
      "proxy_request_buffering off",
      "proxy_connect_timeout 11000ms",
      "proxy_send_timeout 12000ms",
      "proxy_read_timeout 13000ms",
      "limit_req_zone $request_pool$client_network zone=api_rate:2097152 rate=31r/s",
      "limit_req_zone $client_network zone=search_rate:2097152 rate=33r/s",
      "limit_req_zone $credential_key zone=credential_rate:2097152 rate=35r/s",
      "limit_conn clients 43",
      "limit_conn transfers 63",
      "limit_conn streams 62",
      'proxy_cache_path "/srv/cache" levels=1:2 keys_zone=searches:4194304 max_size=8388608 inactive=53s use_temp_path=off',
    ]);
    assertDirectives("map $request_kind $logged", ["health 1"]);
    assertDirectives("map $remote_addr $balance_key", ["default $remote_addr"]);
    assertDirectives("location @read", [
      "limit_req zone=api_rate burst=32 delay=32",
      "limit_req zone=credential_rate burst=36 delay=36",
    ]);
    assertDirectives("location @search", [
      "limit_req zone=search_rate burst=34 delay=34",
      "proxy_send_timeout 14000ms",
      "proxy_read_timeout 14000ms",
      "proxy_cache_valid 200 51s",
    ]);
    assertDirectives("location @inference", ["proxy_send_timeout 900000ms", "proxy_read_timeout 900000ms"]);
  });

  test("nginx has the ports, server name and TLS settings, without HTTP/2 and security headers", () => {
    const listDistinct = (pattern: RegExp) => [...new Set(nginx.match(pattern))];
    assert.deepEqual(listDistinct(/listen \S+:800.*|server_name [^_].*|return 308.*/g), [
      "listen 0.0.0.0:8001 default_server;",
      "listen 0.0.0.0:8001;",
      "server_name orders.example.com;",
      "return 308 https://orders.example.com:8002$request_uri;",
      "listen 0.0.0.0:8002 ssl default_server;",
      "listen 0.0.0.0:8002 ssl;",
    ]);
    assert.deepEqual(listDistinct(/ssl_(?:protocols|ciphers|prefer_server_ciphers) .*/g), [
      "ssl_protocols TLSv1.3;",
      "ssl_ciphers ECDHE-RSA-AES256-GCM-SHA384;",
      "ssl_prefer_server_ciphers on;",
    ]);
    assert.deepEqual(listDistinct(/.*X-(?:Frame|Content-Type)-Options.*/g), []);
  });

  test("the balancer has the weights, health check and upstream settings", () => {
    assert.partialDeepStrictEqual(parse(getFile("load-balancer", "balancer.yaml")), {
      nodes: [{ weight: 4 }, { weight: 4 }, { weight: 4 }],
      health_check: { interval: "3s", timeout: "2s", failure_threshold: 5, recovery_threshold: 6, fail_timeout: "7s" },
      upstreams: {
        strategy: "adaptive",
        adaptive: { primary: "least_connections", fallback: "round_robin", switch_threshold: "80ms", interval: "90s" },
        keep_alive: 42,
        connections_per_node: 44,
      },
    });
  });

  test("Alertmanager has the grouping, intervals and receivers, without inhibition rules", () => {
    const config = parse(getFile("alertmanager", "alertmanager.yml")) as Record<string, unknown>;
    assert.partialDeepStrictEqual(config, {
      route: {
        group_by: ["instance", "severity"],
        group_wait: "7s",
        group_interval: "8m",
        repeat_interval: "9h",
        routes: [{ receiver: "team", matchers: ['severity=~"warning"'] }],
      },
      receivers: [
        { webhook_configs: [{ url: "https://example.com/ping" }] },
        { name: "team", webhook_configs: [{ url: "https://example.com/team", send_resolved: false }] },
      ],
    });
    assert.deepEqual(config["inhibit_rules"], []);
  });

  test("the services have their images, ports and limits", () => {
    const published = (port: number) => [{ publish: { port } }];
    const expected = {
      "orders-1": {
        image: { name: "acme/node:1" },
        stopTimeout: "41s",
        openFiles: 4_242,
        limits: { cpu: "3", memory: "5Gi" },
      },
      "orders-1-ollama": { image: { name: "acme/ollama:1" }, gpus: { driver: "cdi", devices: { count: 2 } } },
      "load-balancer": {
        image: { name: "acme/balancer:1" },
        ports: [8001, 8002].flatMap(published),
        openFiles: 20_000,
      },
      prometheus: {
        image: { name: "acme/prometheus:1" },
        ports: published(8003),
        command: ["--storage.tsdb.retention.time=528h"],
      },
      alertmanager: { image: { name: "acme/alertmanager:1" }, ports: published(8004) },
      grafana: {
        image: { name: "acme/grafana:1" },
        ports: published(8005),
        environment: { GF_SERVER_ROOT_URL: { text: "http://grafana.example.com:8005/" } },
      },
      "node-exporter": { image: { name: "acme/node-exporter:1" } },
      "nginx-exporter": { image: { name: "acme/nginx-exporter:1" } },
    };
    for (const [name, fields] of Object.entries(expected)) assert.partialDeepStrictEqual(getService(name), fields);
    assert.match(getFile("prometheus", "prometheus.yml"), /^ {2}scrape_interval: 21s$/m);
  });
});

describe("on Kubernetes", () => {
  const { value, errors } = planKubernetes(
    layer(shared, {
      target: {
        kind: "kubernetes",
        kubernetes: {
          image: "acme/node:1",
          imagePullPolicy: "Always",
          imagePullSecrets: ["registry"],
          clusterDomain: "k8s.example",
          labels: { team: "shop" },
          annotations: { "example.com/owner": "shop" },
          balancers: 5,
          nodePort: 30_443,
          mounts: [{ configMap: "extra", directory: "/srv/extra" }],
          stopTimeout: "7m",
          limitCpu: true,
          networkPolicies: { monitoringNamespaces: ["metrics"] },
          scheduling: { spread: "required", tolerations: [{ key: "dedicated", operator: "Exists" }] },
        },
      },
      backup: { enabled: true, storage: { type: "s3", bucket: "orders-backups" } },
      resources: { requests: { storage: "60Gi" } },
      security: { tls: { names: ["shop.example.com"] } },
      loadBalancer: { serviceType: "NodePort", gatewayWeight: 9, redirectHttp: false },
      autoscaling: {
        enabled: true,
        minGateways: 1,
        maxGateways: 2,
        targetCpuUtilization: 51,
        targetMemoryUtilization: 52,
        scaleUp: { stabilization: "53s", pods: 4, period: "55s" },
        scaleDown: { stabilization: "56s", pods: 7, period: "58s" },
      },
    }),
  );
  const plan = value ?? assert.fail(JSON.stringify(errors));
  const { objects } = plan;
  const assertSpec = (key: string, spec: object) => {
    assert.partialDeepStrictEqual(getObject(objects, key)["spec"], spec);
  };
  const getPod = (key: string) =>
    valueAt(getObject(objects, key), [
      "spec",
      ...(key === "backup" ? ["jobTemplate", "spec"] : []),
      "template",
      "spec",
    ]);
  const getFile = (name: string): string => {
    const texts = objects.flatMap(({ manifest }) =>
      ["data", "stringData"].map((field) => valueAt(manifest, [field, name])),
    );
    return texts.find((text) => typeof text === "string") ?? assert.fail(name);
  };

  test("every pod has its images, the pull policy and the pull secrets", () => {
    const images = {
      nodes: ["node", "ollama"],
      gateways: ["node"],
      backup: ["node"],
      "load-balancer": ["balancer", "nginx-exporter"],
      prometheus: ["prometheus"],
      alertmanager: ["alertmanager"],
      grafana: ["grafana"],
    };
    for (const [key, names] of Object.entries(images)) {
      assert.partialDeepStrictEqual(getPod(key), {
        imagePullSecrets: [{ name: "registry" }],
        containers: names.map((name) => ({ image: `acme/${name}:1`, imagePullPolicy: "Always" })),
      });
    }
  });

  test("every object has the labels", () => {
    const unlabeled = objects.filter(({ manifest }) => manifest.metadata.labels["team"] !== "shop");
    assert.deepEqual(
      unlabeled.map(({ key }) => key),
      [],
    );
  });

  test("members have the resources, mounts, scheduling and grace period", () => {
    assertSpec("nodes", { volumeClaimTemplates: [{ spec: { resources: { requests: { storage: "60Gi" } } } }] });
    assert.partialDeepStrictEqual(getPod("nodes"), {
      terminationGracePeriodSeconds: 420,
      tolerations: [{ key: "dedicated", operator: "Exists" }],
      affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{}] } },
      volumes: [{ configMap: { name: "extra" } }],
      containers: [
        {
          resources: { requests: { cpu: "300m", memory: "1Gi" }, limits: { cpu: "3", memory: "5Gi" } },
          volumeMounts: [{ mountPath: "/srv/extra" }],
        },
      ],
    });
    assert.match(JSON.stringify(getPod("nodes")), / --grace-period 420s"/);
  });

  test("every qualified Service name has the cluster domain", () => {
    const domains = JSON.stringify(objects).match(/(?<=\.orders\.svc\.)[\w.]+/g);
    assert.deepEqual([...new Set(domains)], ["k8s.example"]);
  });

  test("the load balancer has its replicas, weights and Service", () => {
    assertSpec("load-balancer", { replicas: 5 });
    assert.partialDeepStrictEqual(parse(getFile("balancer.yaml")), {
      nodes: [
        { role: "member", weight: 4 },
        { role: "gateway", weight: 9 },
      ],
    });
    assert.partialDeepStrictEqual(getObject(objects, "public"), {
      metadata: { annotations: { "example.com/owner": "shop" } },
      spec: { type: "NodePort", ports: [{ port: 8001, nodePort: 30_443 }, { port: 8002 }] },
    });
  });

  test("the load balancer serves HTTP without a redirect, and its certificate has the client names", () => {
    const nginx = getFile("nginx.conf");
    assert.match(nginx, /listen \S+:8002 ssl http2/);
    assert.doesNotMatch(nginx, /return 308/);
    assert.partialDeepStrictEqual(certificateSubjects(plan), [{ id: "load-balancer", hosts: ["shop.example.com"] }]);
  });

  test("the monitoring namespaces may scrape the nodes", () => {
    assert.match(JSON.stringify(getObject(objects, "policy-metrics-nodes")), /"namespaceSelector":[^}]*"metrics"/);
  });

  test("the monitoring services have their ports, scrape interval and retention", () => {
    for (const [key, port] of Object.entries({ prometheus: 8003, alertmanager: 8004, grafana: 8005 })) {
      assertSpec(`${key}-service`, { ports: [{ port }] });
    }
    assert.partialDeepStrictEqual(getPod("prometheus"), {
      containers: [{ args: ["--storage.tsdb.retention.time=528h"] }],
    });
    assert.match(getFile("prometheus.yml"), /^ {2}scrape_interval: 21s$/m);
  });

  test("the gateways' autoscaler has the targets and scaling steps", () => {
    assertSpec("gateways-scaling", {
      metrics: [
        { resource: { name: "cpu", target: { averageUtilization: 51 } } },
        { resource: { name: "memory", target: { averageUtilization: 52 } } },
      ],
      behavior: {
        scaleUp: { stabilizationWindowSeconds: 53, policies: [{ value: 4, periodSeconds: 55 }] },
        scaleDown: { stabilizationWindowSeconds: 56, policies: [{ value: 7, periodSeconds: 58 }] },
      },
    });
  });
});
