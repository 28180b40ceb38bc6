/** Model servers in Compose and Swarm files. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { parse } from "yaml";
import { planCompose } from "../../targets/compose/spec.ts";
import type { ServicePlan } from "../../plan/service.ts";
import {
  composeFile,
  labelCommands,
  swarmProblems,
  swarmStack,
  updateCommands,
} from "../../targets/compose/file/index.ts";
import type { OutputFiles } from "../../targets/compose/file/output-files.ts";

interface Parsed {
  services: Record<
    string,
    {
      depends_on?: Record<string, unknown>;
      ports?: unknown[];
      user: string;
      read_only: boolean;
      tmpfs?: string[];
      volumes?: Record<string, unknown>[];
      deploy: { resources: Record<string, unknown>; placement?: { constraints?: string[] } };
    }
  >;
  volumes: Record<string, unknown>;
}

function createPlan(modelServers: Record<string, unknown> = {}): ServicePlan {
  const { value, errors } = planCompose({
    name: "models",
    system: "ollamamax",
    members: 3,
    modelServers,
    target: { kind: "compose" },
  });
  assert.deepEqual(errors, []);
  assert.ok(value);
  return value.services;
}

/** Fake contents for all generated node files. */
const texts = new Proxy<Record<string, string>>({}, { get: (_made, name) => `made for ${String(name)}` });
const requests = { cpu: "250m", memory: "256Mi" };

function read({ main, files }: OutputFiles): Parsed {
  return parse(files.find(({ path }) => path === main)?.text ?? "") as Parsed;
}

test("Compose starts a model server after its node, and they share a volume", () => {
  const { services, volumes } = read(composeFile(createPlan(), { texts }));
  const server = services["models-2-ollama"];
  assert.ok(server);
  assert.deepEqual(server.depends_on, { "models-2": { condition: "service_started" } });
  assert.deepEqual([server.ports, server.user, server.read_only], [undefined, "10001:10001", true]);
  const models = { type: "volume", source: "models-2-models", target: "/var/lib/quorumkit/models" };
  assert.deepEqual(server.volumes, [models]);
  assert.deepEqual(services["models-2"]?.volumes?.at(-1), models);
  assert.deepEqual(volumes["models-2-models"], {
    name: "models_models-2-models",
    labels: { "quorumkit.cluster": "models" },
  });
  assert.deepEqual(server.deploy.resources, { limits: { memory: "16g", pids: 1024 } });
});

test("Compose requests GPUs by count or by id", () => {
  const reserved = (gpus: object) =>
    read(composeFile(createPlan({ gpus }), { texts })).services["models-1-ollama"]?.deploy.resources["reservations"];
  assert.deepEqual(reserved({ count: 2 }), { devices: [{ driver: "nvidia", count: 2, capabilities: ["gpu"] }] });
  assert.deepEqual(reserved({ deviceIds: ["0", "GPU-1"] }), {
    devices: [{ driver: "nvidia", device_ids: ["0", "GPU-1"], capabilities: ["gpu"] }],
  });
  assert.equal(reserved({}), undefined);
});

test("an update replaces each model server together with its node, one pair at a time", () => {
  const commands = updateCommands(createPlan(), "compose.yaml");
  assert.deepEqual(
    commands.map((command) => / --no-deps ([^&]+?)(?: &&|$)/.exec(command)?.[1]),
    ["models-1 models-1-ollama", "models-2 models-2-ollama", "models-3 models-3-ollama", undefined],
  );
});

test("in Swarm, both run on one host, which reserves the model server's requests", () => {
  const plan = createPlan({ gpus: { count: 1 } });
  const { services } = read(swarmStack(plan, { texts, nameKey: "a-key" }, requests));
  const label = ["node.labels.quorumkit.models.models-2 == true"];
  for (const name of ["models-2", "models-2-ollama"]) {
    assert.deepEqual(services[name]?.deploy.placement?.constraints, label);
  }
  assert.equal(labelCommands(plan).filter((command) => command.includes(".models-2")).length, 1);
  assert.deepEqual(services["models-2-ollama"]?.deploy.resources["reservations"], {
    cpus: "1",
    memory: "2g",
    generic_resources: [{ discrete_resource_spec: { kind: "NVIDIA-GPU", value: 1 } }],
  });
  assert.deepEqual(services["models-2"]?.deploy.resources["reservations"], { cpus: "0.25", memory: "256m" });
});

test("Swarm rejects device ids", () => {
  assert.deepEqual(
    swarmProblems(createPlan({ gpus: { deviceIds: ["0"] } })).map(({ path, message }) => [path, message]),
    [
      [
        "model_servers.gpus.device_ids",
        "model_servers.gpus.device_ids must be unset (use count instead): Swarm assigns the devices",
      ],
    ],
  );
});
