import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { ClusterSpec } from "@quorumkit/schema";
import { planNodes } from "../../targets/kubernetes/nodes/index.ts";
import { toLayout, getObjectSpec, createSpec } from "../../targets/kubernetes/nodes/testing/layouts.ts";

interface Template {
  spec: Record<string, unknown> & {
    containers: Record<string, unknown>[];
    volumes: { name: string }[];
  };
}

const models = (more: Readonly<Record<string, unknown>> = {}, kubernetes: object = {}) =>
  createSpec({ system: "ollamamax", ...more }, kubernetes);
const getStatefulSet = (spec: ClusterSpec, key = "nodes") => getObjectSpec(planNodes(toLayout(spec)), key);
const getPod = (spec: ClusterSpec, key?: string) => (getStatefulSet(spec, key)["template"] as Template).spec;

describe("the model server of a pod", () => {
  test("listens and is probed inside the pod, with the node's privileges", () => {
    const model_servers = { requests: { cpu: "500m", memory: "1GB" }, limits: { cpu: 2, memory: "4Gi" } };
    const [, container] = getPod(models({ model_servers })).containers;
    assert.deepEqual(container, {
      name: "ollama",
      image: "ollama/ollama:0.24.0",
      imagePullPolicy: "IfNotPresent",
      args: ["serve"],
      env: [
        { name: "OLLAMA_NO_CLOUD", value: "1" },
        { name: "OLLAMA_NUM_PARALLEL", value: "2" },
        { name: "NVIDIA_VISIBLE_DEVICES", value: "void" },
        { name: "HOME", value: "/tmp" },
        { name: "OLLAMA_HOST", value: "127.0.0.1:11434" },
        { name: "OLLAMA_MODELS", value: "/var/lib/quorumkit/models" },
      ],
      startupProbe: {
        exec: { command: ["ollama", "list"] },
        periodSeconds: 5,
        timeoutSeconds: 5,
        failureThreshold: 12,
      },
      livenessProbe: {
        exec: { command: ["ollama", "list"] },
        periodSeconds: 30,
        timeoutSeconds: 10,
        failureThreshold: 3,
      },
      resources: { requests: { cpu: "500m", memory: "1G" }, limits: { cpu: "2", memory: "4Gi" } },
      securityContext: {
        allowPrivilegeEscalation: false,
        readOnlyRootFilesystem: true,
        capabilities: { drop: ["ALL"] },
      },
      terminationMessagePolicy: "FallbackToLogsOnError",
      volumeMounts: [
        { name: "ollama-tmp", mountPath: "/tmp" },
        { name: "models", mountPath: "/var/lib/quorumkit/models" },
      ],
    });
  });

  test("has its own model volume, which the node also mounts", () => {
    const spec = models({ model_servers: { requests: { storage: "200Gi" } } }, { storage_class: "fast-ssd" });
    const claims = getStatefulSet(spec)["volumeClaimTemplates"] as { metadata: { name: string }; spec: object }[];
    assert.deepEqual(
      claims.map(({ metadata, spec: { ...claim } }) => [metadata.name, claim]),
      [
        ["data", "50Gi"],
        ["models", "200Gi"],
      ].map(([name, storage]) => [
        name,
        { accessModes: ["ReadWriteOnce"], storageClassName: "fast-ssd", resources: { requests: { storage } } },
      ]),
    );
    const [node] = getPod(spec).containers;
    assert.deepEqual((node?.["volumeMounts"] as object[]).slice(-2), [
      { name: "data", mountPath: "/var/lib/quorumkit" },
      { name: "models", mountPath: "/var/lib/quorumkit/models" },
    ]);
    assert.deepEqual(getPod(spec).volumes.at(-1), { name: "ollama-tmp", emptyDir: { sizeLimit: "1Gi" } });
  });

  test("gets GPUs with the spec's resource name and runtime class", () => {
    const gpus = { count: 2, resource: "amd.com/gpu", runtime_class: "rocm" };
    const spec = getPod(models({ model_servers: { gpus } }));
    const [, container] = spec.containers;
    assert.deepEqual((container?.["resources"] as { limits: object }).limits, {
      cpu: "8",
      memory: "16Gi",
      "amd.com/gpu": "2",
    });
    assert.ok((container?.["env"] as { name: string }[]).every(({ name }) => name !== "NVIDIA_VISIBLE_DEVICES"));
    assert.equal(spec["runtimeClassName"], "rocm");
    assert.equal(getPod(models())["runtimeClassName"], undefined);
  });

  test("runs only beside members of this system, and only if the spec deploys it", () => {
    const autoscaling = { enabled: true, min_gateways: 1, max_gateways: 2, vertical: { mode: "recommend" } };
    const spec = models({ autoscaling, model_servers: { gpus: { count: 1, runtime_class: "nvidia" } } });
    const names = (pod: Template["spec"]) => pod.containers.map(({ name }) => name);
    assert.deepEqual(names(getPod(spec)), ["node", "ollama"]);
    const gateway = getPod(spec, "gateways");
    assert.deepEqual([names(gateway), gateway["runtimeClassName"]], [["node"], undefined]);
    assert.ok(!JSON.stringify(gateway).includes("/models"));
    for (const other of [models({ model_servers: { placement: "external" } }), createSpec()]) {
      assert.deepEqual(names(getPod(other)), ["node"]);
      assert.equal((getStatefulSet(other)["volumeClaimTemplates"] as object[]).length, 1);
    }
    const { resourcePolicy } = getObjectSpec(planNodes(toLayout(spec)), "vertical") as {
      resourcePolicy: { containerPolicies: object[] };
    };
    assert.deepEqual(resourcePolicy.containerPolicies.at(-1), { containerName: "ollama", mode: "Off" });
  });

  test("leaves the pod unchanged if hot-reloadable options change", () => {
    const before = getPod(models());
    for (const more of [
      { inference: { queue: { max_length: 3 } } },
      { inference: { backends: [{ name: "farm", url: "http://10.0.0.9:11434" }] } },
      { members: 5 },
    ]) {
      assert.deepEqual(getPod(models(more)), before);
    }
  });
});

test("escapes variable expansion in the model server's variables", () => {
  const inference = { model_server: { environment: { OLLAMA_ORIGINS: "$(HOME)" } } };
  const [, container] = getPod(models({ inference })).containers;
  assert.deepEqual((container?.["env"] as unknown[])[2], { name: "OLLAMA_ORIGINS", value: "$$(HOME)" });
});
