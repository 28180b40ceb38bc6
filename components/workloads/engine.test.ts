/** Every target can render the declaration of an engine that it has no code for. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { types } from "@pulumi/kubernetes";
import type { NodeConfig, Validation } from "@quorumkit/schema";
import { engines, type EngineSpec, getWorkload, type VolumeSpec } from "@quorumkit/schema/internal/workloads.ts";
import { parse } from "yaml";
import { captureRegistrations } from "../../test/engine/mocks.ts";

const volume = (name: string, size: string): VolumeSpec => ({
  name,
  options: { size: `echo.${name}_size`, keep: `echo.keep_${name}` },
  claim: () => ({ size, keep: true }),
});

/** A real workload stores its location in options of its own. This one has none, so it uses the node's labels. */
const echo: EngineSpec = {
  name: "echo",
  kind: "echo-server",
  binary: "echod",
  installHint: "Install echod",
  port: 7000,
  probe: { path: "/healthz", command: ["echod", "check"] },
  volumes: [volume("replies", "2Gi")],
  options: { settings: "echo.server", deployment: "echo_servers", url: "echo.url" },
  settings: (config) => {
    const labels = (config as Partial<NodeConfig>).node?.labels ?? {};
    return { managed: labels["managed"] === "true", port: Number(labels["port"] ?? 7100), startTimeout: "20s" };
  },
  deployment: () => ({
    placement: "beside",
    image: "example.com/echo:1",
    requests: { cpu: "100m", memory: "64Mi" },
    limits: { cpu: "1", memory: "128Mi" },
  }),
  command: (_config, { host, port, dataDirectory }) => ({
    args: ["--listen", `${host}:${port}`, "--greeting", "$(HOME)"],
    env: { ECHO_DATA: `${dataDirectory}/replies` },
  }),
  configure: (config, { managed, port, url }) => ({
    ...config,
    node: {
      ...config.node,
      labels: {
        managed: String(managed),
        port: String(port),
        host: url?.replace("http://", "").replace(":", "_") ?? "none",
      },
    },
  }),
};

// Register before importing the targets, because they read the registry on load.
Object.assign(getWorkload("coordinator"), { engine: echo, volumes: [volume("blobs", "3Gi")] });
(engines as EngineSpec[]).push(echo);
const { planSingleNode } = await import("../targets/single-node/spec.ts");
const { planLocalCluster } = await import("../targets/local-cluster/spec.ts");
const { planCompose } = await import("../targets/compose/spec.ts");
const { ComposeCluster } = await import("../targets/compose/compose-cluster.ts");
const { composeFile, swarmStack, updateCommands } = await import("../targets/compose/file/index.ts");
const { planNodes } = await import("../targets/kubernetes/nodes/index.ts");
const { toLayout, createSpec } = await import("../targets/kubernetes/nodes/testing/layouts.ts");

const args = { name: "orders", system: "coordinator" } as const;
const onCompose = { ...args, members: 3, target: { kind: "compose" } } as const;

function accept<Value>({ value, errors }: Validation<Value>): Value {
  assert.deepEqual(errors, []);
  assert.ok(value);
  return value;
}

test("a single node runs the engine as its child process", () => {
  const { node } = accept(planSingleNode(args, "/state"));
  assert.deepEqual(node.config.node.labels, { managed: "true", port: "7100", host: "127.0.0.1_7100" });
  assert.deepEqual(node.endpoints.at(-1), {
    option: "echo.server.port",
    purpose: "echo-server",
    host: "127.0.0.1",
    port: 7100,
  });
});

test("each node of a local cluster gets its own port for the engine", () => {
  const target = { kind: "local-cluster", localCluster: { portStep: 10 } };
  const { plan } = accept(planLocalCluster({ ...args, members: 3, target }, "/state"));
  assert.deepEqual(
    plan.nodes.map(({ config, endpoints }) => [config.node.labels["host"], endpoints.at(-1)?.port]),
    [7100, 7110, 7120].map((port) => [`127.0.0.1_${port}`, port]),
  );
});

test("errors name the declared options", () => {
  const { errors } = planSingleNode({ ...args, target: { singleNode: { runOn: "container", keepData: false } } });
  assert.deepEqual(
    errors.map(({ path }) => path),
    ["echo_servers.placement", "echo.keep_blobs", "echo.keep_replies"],
  );
  assert.match(errors[0]?.message ?? "", /must be external, with the echo server in echo\.url/);
});

test("ComposeCluster creates a container for each member, which has an override key and is a child", async () => {
  let children: string[] = [];
  const requests = await captureRegistrations(() => {
    const overrides = { ["echo-server" as string]: { merge: { shmSize: 32 } } };
    children = Object.keys(new ComposeCluster("orders", { ...onCompose, overrides }).nodes.nodes[0] ?? {});
  });
  const findNames = (pattern: RegExp) => requests.map((each) => each.getName()).filter((name) => pattern.test(name));
  assert.ok(children.includes("echoServer"));
  assert.deepEqual(findNames(/-echo$/), ["orders-orders-1-echo", "orders-orders-2-echo", "orders-orders-3-echo"]);
  assert.equal(findNames(/-(?:blobs|replies)(?:-volume)?$/).length, 6);
  const container = requests.find((each) => each.getName() === "orders-orders-2-echo");
  const { command, envs, shmSize } = container?.getObject()?.toJavaScript() ?? {};
  assert.deepEqual(
    { command, envs, shmSize },
    {
      command: ["--listen", "0.0.0.0:7000", "--greeting", "$(HOME)"],
      envs: ["ECHO_DATA=/var/lib/quorumkit/replies"],
      shmSize: 32,
    },
  );
});

test("the compose file and the swarm stack contain the engine, which shares only its own volume", () => {
  const { spec, plan, services } = accept(planCompose(onCompose));
  assert.equal(plan.nodes[1]?.config.node.labels["host"], "orders-2-echo_7000");
  assert.match(updateCommands(services, "compose.yaml")[1] ?? "", /--no-deps orders-2 orders-2-echo /);
  const texts = new Proxy({}, { get: () => "text" });
  const stack = swarmStack(services, { texts, nameKey: "key" }, spec.resources.requests);
  for (const { main, files } of [composeFile(services, { texts }), stack]) {
    const written = parse(files.find(({ path }) => path === main)?.text ?? "") as {
      services: Record<string, { image: string; healthcheck: { test: string[] }; volumes: Record<string, string>[] }>;
    };
    const volumesOf = (name: string) =>
      written.services[name]?.volumes.filter(({ type }) => type === "volume").map(({ source }) => source);
    assert.equal(written.services["orders-2-echo"]?.image, "example.com/echo:1");
    assert.deepEqual(written.services["orders-2-echo"].healthcheck.test, ["CMD", "echod", "check"]);
    assert.deepEqual(volumesOf("orders-2-echo"), ["orders-2-replies"]);
    assert.deepEqual(volumesOf("orders-2"), ["orders-2-data", "orders-2-blobs", "orders-2-replies"]);
  }
});

test("on Kubernetes members get a container and claims, and gateways get neither", () => {
  const layout = toLayout(createSpec({ gateways: 1 }));
  assert.deepEqual(
    layout.plan.nodes.map(({ config }) => config.node.labels["host"]),
    [...Array<string>(3).fill("127.0.0.1_7000"), "none"],
  );
  const statefulSet = (key: string) =>
    planNodes(layout).find((object) => object.key === key)?.manifest["spec"] as {
      template: { spec: { containers: types.output.core.v1.Container[] } };
      volumeClaimTemplates?: types.output.core.v1.PersistentVolumeClaim[];
    };
  const declared = (container?: types.output.core.v1.Container) =>
    container?.volumeMounts.map(({ mountPath }) => mountPath).filter((path) => path.startsWith("/var/lib/quorumkit/"));
  const members = statefulSet("nodes");
  const [node, sidecar] = members.template.spec.containers;
  assert.deepEqual(declared(node), ["/var/lib/quorumkit/blobs", "/var/lib/quorumkit/replies"]);
  assert.deepEqual(declared(sidecar), ["/var/lib/quorumkit/replies"]);
  assert.partialDeepStrictEqual(sidecar, {
    name: "echo",
    image: "example.com/echo:1",
    args: ["--listen", "127.0.0.1:7000", "--greeting", "$$(HOME)"],
    startupProbe: { exec: { command: ["echod", "check"] }, failureThreshold: 4 },
    resources: { requests: { cpu: "100m", memory: "64Mi" }, limits: { cpu: "1", memory: "128Mi" } },
  });
  assert.deepEqual(
    members.volumeClaimTemplates
      ?.slice(1)
      .map(({ metadata, spec: claim }) => [metadata.name, claim.resources.requests]),
    [
      ["blobs", { storage: "3Gi" }],
      ["replies", { storage: "2Gi" }],
    ],
  );
  assert.deepEqual(statefulSet("gateways").template.spec.containers.map(declared), [[]]);
});
