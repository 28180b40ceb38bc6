import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { recordResources, resolveOutput, type RegisteredResource } from "../../../test/engine/mocks.ts";
import type { Override } from "../../plan/args/overrides.ts";
import type { PlannedService, ServicePlan } from "../../plan/service.ts";
import { createService, getServiceShape, type DockerChildName, type ServiceChildren } from "./index.ts";
import {
  dockerHost,
  getInputs,
  isRoot,
  createClusterContext,
  getLabels,
  createPlan,
  prometheus,
  unwrapSecret,
} from "./testing/fixtures.ts";

let resources: RegisteredResource[];

afterEach(() => pulumi.runtime.disconnect());

beforeEach(async () => {
  resources = await recordResources();
});

async function deployService(
  planned: PlannedService = prometheus,
  overrides?: Partial<Record<DockerChildName, Override>>,
): Promise<ServiceChildren> {
  const service = pulumi.output(planned);
  const job = createClusterContext(createPlan(planned), overrides);
  const provided = { "scrape-token": pulumi.secret("drawn") };
  const created = createService({ ...job, shape: getServiceShape(planned), service, provided, position: 1 });
  await Promise.all(
    [created.ready, created.container, ...created.files, ...created.volumes].map(({ urn }) => resolveOutput(urn)),
  );
  return created;
}

describe("a host", () => {
  test("is checked for everything that will run on it", async () => {
    await deployService();
    const { hostPaths, images, ports, ...rest } = getInputs(resources, "orders-host");
    assert.deepEqual(rest, {
      dockerHost,
      option: "target.compose.docker_host",
      stack: "project/stack",
      cluster: "orders",
      containers: [{ name: "stack-prometheus" }],
    });
    assert.deepEqual(images, [{ name: "prom/prometheus:v3", option: "observability.prometheus.image" }]);
    assert.deepEqual(ports, [
      { address: "127.0.0.1", port: 19091, option: "observability.prometheus.port", container: "stack-prometheus" },
      { address: "0.0.0.0", port: 19090, option: "more", container: "stack-prometheus" },
    ]);
    assert.deepEqual(hostPaths, [{ path: "/srv/ca.crt", container: "stack-prometheus" }]);
  });

  test("is checked before the provider and all other resources are created", async () => {
    await deployService();
    const order = resources.map(({ name }) => name);
    const first = order.indexOf("orders-host");
    const created = order.filter((name) => name !== "orders" && name !== "orders-host");
    for (const name of created) assert.ok(first < order.indexOf(name), name);
  });

  test("gets a cluster network with the requested subnet", async () => {
    const plan = pulumi.output<ServicePlan>({ cluster: "orders", services: [], subnet: "172.20.0.0/16" });
    await resolveOutput(createClusterContext(plan).network.urn);
    const { labels, ...inputs } = getInputs(resources, "orders-network");
    assert.deepEqual(inputs, { name: "stack-orders", driver: "bridge", ipamConfigs: [{ subnet: "172.20.0.0/16" }] });
    assert.equal((labels as unknown[]).length, 2);
  });
});

describe("a service", () => {
  test("consists of an image, volumes, files, a container and a readiness resource", async () => {
    await deployService();
    assert.deepEqual(resources.map(({ type, name }) => `${type} ${name}`).sort(), [
      "docker:index/container:Container orders-prometheus",
      "docker:index/network:Network orders-network",
      "docker:index/remoteImage:RemoteImage orders-prometheus-image",
      "docker:index/volume:Volume orders-prometheus-data",
      "pulumi:providers:docker orders-docker",
      "quorumkit:docker:DockerHost orders-host",
      "quorumkit:docker:ServiceFiles orders-prometheus-files-etc-more",
      "quorumkit:docker:ServiceFiles orders-prometheus-files-etc-prometheus",
      "quorumkit:docker:ServiceReady orders-prometheus-ready",
      "test:docker:Parent orders",
    ]);
  });

  test("separates plain files from secret files", async () => {
    await deployService();
    const { files, secretFiles, owner, ...inputs } = getInputs(resources, "orders-prometheus-files-etc-prometheus");
    assert.deepEqual(files, { "prometheus.yml": "scrape: []", "rules/cluster.yaml": "groups: []" });
    assert.deepEqual(unwrapSecret(secretFiles), { password: "hidden", token: "drawn" });
    assert.deepEqual(owner, isRoot ? { uid: 65534, gid: 65534 } : undefined);
    assert.deepEqual(inputs, {
      directory: "/var/lib/state/prometheus/etc-prometheus",
      container: "stack-prometheus",
      dockerHost,
      reload: { kind: "signal", signal: "SIGHUP" },
    });
    assert.equal(getInputs(resources, "orders-prometheus-files-etc-more")["reload"], undefined);
  });

  test("is a hardened container with limits, on the cluster's network", async () => {
    await deployService();
    const { labels, cpuSet, ...inputs } = getInputs(resources, "orders-prometheus");
    assert.match(String(cpuSet), /^\d+-\d+$/);
    assert.equal((labels as unknown[]).length, 5);
    assert.deepEqual(inputs, {
      user: "65534:65534",
      readOnly: true,
      securityOpts: ["no-new-privileges:true"],
      capabilities: { drops: ["ALL"] },
      tmpfs: { "/tmp": "rw,noexec,nosuid,nodev,size=16m,mode=1777" },
      restart: "unless-stopped",
      mustRun: true,
      logDriver: "json-file",
      logOpts: { "max-size": "10m", "max-file": "5" },
      cpuShares: 512,
      memory: 512,
      memorySwap: 512,
      ulimits: [{ name: "nofile", soft: 65_536, hard: 65_536 }],
      name: "stack-prometheus",
      image: "sha256:1",
      command: ["--config.file=/etc/prometheus/prometheus.yml"],
      envs: ["A=1", "B=2"],
      networksAdvanced: [{ name: "stack-orders", aliases: ["prometheus", "metrics"] }],
      mounts: [
        {
          type: "bind",
          source: "/var/lib/state/prometheus/etc-prometheus",
          target: "/etc/prometheus",
          readOnly: true,
        },
        { type: "bind", source: "/var/lib/state/prometheus/etc-more", target: "/etc/more", readOnly: true },
        { type: "bind", source: "/srv/ca.crt", target: "/etc/ca.crt", readOnly: true },
        { type: "volume", source: "stack-prometheus-data", target: "/prometheus" },
      ],
      ports: [
        { internal: 9090, external: 19090, ip: "0.0.0.0", protocol: "tcp" },
        { internal: 9091, external: 19091, ip: "127.0.0.1", protocol: "tcp" },
      ],
      healthcheck: { tests: ["CMD", "wget", "-q"], interval: "10s", timeout: "5s", startPeriod: "1m30s", retries: 3 },
      stopSignal: "SIGTERM",
      stopTimeout: 2,
      destroyGraceSeconds: 2,
      dnsOpts: ["timeout:1", "attempts:2"],
    });
  });

  test("has labels with its owner and checksum", async () => {
    await deployService();
    const { "quorumkit.checksum": checksum, ...labels } = getLabels(resources, "orders-prometheus");
    assert.deepEqual(labels, {
      team: "orders",
      "quorumkit.cluster": "orders",
      "quorumkit.service": "prometheus",
      "quorumkit.stack": "project/stack",
    });
    assert.match(checksum ?? "", /^[0-9a-f]{64}$/);
  });

  test("is replaced if its checksum or an override changes, but not if a reloadable file does", async () => {
    const checksumWith = async (planned: PlannedService, overrides?: Partial<Record<DockerChildName, Override>>) => {
      resources = await recordResources();
      await deployService(planned, overrides);
      return getLabels(resources, "orders-prometheus")["quorumkit.checksum"];
    };
    const before = await checksumWith(prometheus);
    const [reloaded, other] = prometheus.files;
    assert.ok(reloaded && other);
    const files = [{ ...reloaded, files: [{ name: "prometheus.yml", content: { text: "changed" } }] }, other];
    assert.equal(await checksumWith({ ...prometheus, files }), before);
    assert.notEqual(await checksumWith({ ...prometheus, checksum: "p2" }), before);
    assert.notEqual(await checksumWith(prometheus, { prometheus: { merge: { memory: 1 } } }), before);
  });

  test("gets copies of the files in the spec, which can be updated while it runs", async () => {
    const hostPaths = [...prometheus.hostPaths, { host: "/srv/live/ca.pem", path: "/srv/live/ca.pem" }];
    await deployService();
    const before = getLabels(resources, "orders-prometheus")["quorumkit.checksum"];
    resources = await recordResources();
    await deployService({ ...prometheus, hostPaths });
    const copies = getInputs(resources, "orders-prometheus-files-etc-prometheus")["copies"] as Record<string, string>;
    const [name = ""] = Object.keys(copies);
    assert.match(name, /^[0-9a-f]{8}-ca\.pem$/);
    assert.deepEqual(copies, { [name]: "/srv/live/ca.pem" });
    assert.equal(getInputs(resources, "orders-prometheus-files-etc-more")["copies"], undefined);
    const mounts = getInputs(resources, "orders-prometheus")["mounts"] as { source: string; target: string }[];
    assert.deepEqual(
      mounts.filter(({ target }) => target.endsWith("/ca.pem")).map(({ source }) => source),
      [`/var/lib/state/prometheus/etc-prometheus.copies/${name}`],
    );
    assert.notEqual(getLabels(resources, "orders-prometheus")["quorumkit.checksum"], before);
    assert.deepEqual(getInputs(resources, "orders-host")["hostPaths"], [
      { path: "/srv/ca.crt", container: "stack-prometheus" },
      { path: "/srv/live/ca.pem", container: "stack-prometheus", copied: true },
    ]);
  });

  test("hides its environment if a variable is secret", async () => {
    await deployService({ ...prometheus, environment: { A: { text: "1" }, P: { text: "hidden", secret: true } } });
    assert.deepEqual(unwrapSecret(getInputs(resources, "orders-prometheus")["envs"]), ["A=1", "P=hidden"]);
  });

  test("has a readiness resource", async () => {
    await deployService();
    assert.deepEqual(getInputs(resources, "orders-prometheus-ready"), {
      container: "stack-prometheus",
      containerId: "orders-prometheus-id",
      dockerHost,
      startTimeout: "90s",
    });
  });

  test("can be overridden by its kind", async () => {
    await deployService(prometheus, {
      prometheus: { merge: { restart: "no" } },
      ready: { merge: { startTimeout: "5s" } },
    });
    assert.equal(getInputs(resources, "orders-prometheus")["restart"], "no");
    assert.equal(getInputs(resources, "orders-prometheus-ready")["startTimeout"], "5s");
  });
});
