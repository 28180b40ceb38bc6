import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { PlannedService } from "../../plan/service.ts";
import { planStructure } from "../../targets/compose/compose-cluster.ts";
import { planCompose } from "../../targets/compose/spec.ts";

const smallest = { name: "models", system: "ollamamax", members: 3, target: { kind: "compose" } };

function getServices(more: Record<string, unknown> = {}): PlannedService[] {
  const { value, errors } = planCompose({ ...smallest, ...more });
  assert.deepEqual(errors, []);
  return value?.services.services ?? [];
}

function getService(name: string, more: Record<string, unknown> = {}): PlannedService {
  const found = getServices(more).find((service) => service.name === name);
  assert.ok(found, name);
  return found;
}

describe("a model server", () => {
  test("exists for each member and starts after it", () => {
    assert.deepEqual(
      getServices()
        .filter(({ kind }) => kind === "node" || kind === "model-server")
        .map(({ name, after }) => [name, after]),
      [
        ["models-1", []],
        ["models-2", []],
        ["models-3", []],
        ["models-1-ollama", ["models-1"]],
        ["models-2-ollama", ["models-2"]],
        ["models-3-ollama", ["models-3"]],
      ],
    );
  });

  test("does not exist if model servers are external or the system has none", () => {
    for (const more of [{ modelServers: { placement: "external" } }, { system: "coordinator" }]) {
      assert.ok(getServices(more).every(({ kind }) => kind !== "model-server"));
      assert.deepEqual(
        getService("models-1", more).volumes.map(({ name }) => name),
        ["models-1-data"],
      );
    }
  });

  test("is unprivileged, has its own limits, and mounts the volume that its node creates", () => {
    const limits = { cpu: "2", memory: "3Gi" };
    const environment = { OLLAMA_NUM_PARALLEL: "3" };
    const { checksum, ...service } = getService("models-2-ollama", {
      modelServers: { limits, requests: { memory: "1Gi" } },
      inference: { modelServer: { environment, startTimeout: "90s" } },
    });
    assert.match(checksum, /^[0-9a-f]{64}$/);
    assert.deepEqual(service, {
      name: "models-2-ollama",
      kind: "model-server",
      image: { name: "ollama/ollama:0.24.0", option: "model_servers.image" },
      command: ["serve"],
      environment: {
        OLLAMA_NO_CLOUD: { text: "1" },
        OLLAMA_NUM_PARALLEL: { text: "3" },
        NVIDIA_VISIBLE_DEVICES: { text: "void" },
        HOME: { text: "/tmp" },
        OLLAMA_HOST: { text: "0.0.0.0:11434" },
        OLLAMA_MODELS: { text: "/var/lib/quorumkit/models" },
      },
      user: { uid: 10_001, gid: 10_001 },
      files: [],
      hostPaths: [],
      volumes: [{ name: "models-2-models", path: "/var/lib/quorumkit/models", keep: true, shared: true }],
      temporary: [{ path: "/tmp", size: "64m" }],
      ports: [{ name: "api", port: 11_434 }],
      healthCheck: { command: ["ollama", "list"], interval: "5s", timeout: "5s", startPeriod: "90s", retries: 3 },
      limits,
      requests: { cpu: "1", memory: "1Gi" },
      stopTimeout: "30s",
      after: ["models-2"],
      aliases: [],
      labels: { "quorumkit.model-server-of": "models-2" },
    });
    assert.deepEqual(getService("models-2").volumes, [
      { name: "models-2-data", path: "/var/lib/quorumkit", keep: true },
      { name: "models-2-models", path: "/var/lib/quorumkit/models", keep: true },
    ]);
  });

  test("gets GPUs by count or by id, and sees no others", () => {
    const given = (gpus: Record<string, unknown>) => getService("models-1-ollama", { modelServers: { gpus } });
    const some = given({ count: 2 });
    assert.deepEqual(some.gpus, { driver: "nvidia", devices: { count: 2 } });
    assert.equal(some.environment["NVIDIA_VISIBLE_DEVICES"], undefined);
    assert.deepEqual(given({ deviceIds: ["0", "GPU-1"], driver: "cdi" }).gpus, {
      driver: "cdi",
      devices: { ids: ["0", "GPU-1"] },
    });
    assert.equal(given({}).gpus, undefined);
  });

  test("is replaced if its image, limits or devices change, but not if volume retention does", () => {
    const checksum = (modelServers: Record<string, unknown>) =>
      getService("models-1-ollama", { modelServers }).checksum;
    const before = checksum({});
    assert.equal(checksum({ keepModels: false }), before);
    const changes = [{ image: "ollama/ollama:0.9.7" }, { limits: { memory: "8Gi" } }, { gpus: { count: 1 } }];
    for (const change of changes) assert.notEqual(checksum(change), before, JSON.stringify(change));
  });

  test("and its volume are known before anything is created", () => {
    const getShapes = (modelServers: Record<string, unknown>) => {
      const value = planStructure({ ...smallest, modelServers });
      return new Map((value?.shapes ?? []).map(({ name, volumes }) => [name, volumes]));
    };
    const shapes = getShapes({ keepModels: false });
    assert.deepEqual(shapes.get("models-3"), [
      { name: "models-3-data", keep: true },
      { name: "models-3-models", keep: false },
    ]);
    assert.deepEqual(shapes.get("models-3-ollama"), []);
    assert.ok([...getShapes({ placement: "external" }).keys()].every((name) => !name.endsWith("-ollama")));
  });
});
