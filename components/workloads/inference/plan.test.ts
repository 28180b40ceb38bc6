import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { readClusterSpec, type ClusterSpec, type NodeConfig } from "@quorumkit/schema";
import type { Placement } from "../../plan/derive.ts";
import { sidecarProblems } from "../../plan/sidecar-problems.ts";
import { planCluster } from "../../plan/plan.ts";

function parseSpec(more: Record<string, unknown> = {}): ClusterSpec {
  const smallest = { name: "models", system: "ollamamax", members: 3, target: { kind: "compose" } };
  const { value, errors } = readClusterSpec({ ...smallest, ...more });
  assert.deepEqual(errors, []);
  assert.ok(value);
  return value;
}

const beside: Placement = {
  of: ({ id }) => ({ sidecar: { host: `${id}-ollama` } }),
};

const planConfigs = (spec: ClusterSpec, placement: Placement = beside): NodeConfig[] =>
  planCluster(spec, placement).nodes.map(({ config }) => config);

describe("the backends of nodes", () => {
  test("are each member's sidecar, and none for a gateway", () => {
    assert.deepEqual(
      planConfigs(parseSpec({ gateways: 1 })).map(({ inference }) => inference.backends),
      [
        ...[1, 2, 3].map((number) => [
          {
            name: "local",
            url: `http://models-${number}-ollama:11434`,
            weight: 1,
            maxConcurrent: 2,
            modelsDirectory: "/var/lib/quorumkit/models",
          },
        ]),
        [],
      ],
    );
  });

  test("apply the spec's settings to the sidecar and keep additional backends", () => {
    const further = { name: "farm", url: "http://10.0.0.9:11434", weight: 5, max_concurrent: 32 };
    const local = { name: "local", url: "http://127.0.0.1:11434", weight: 2, max_concurrent: 8 };
    for (const backends of [
      [local, further],
      [further, local],
    ]) {
      const [first] = planConfigs(parseSpec({ inference: { backends } }));
      assert.deepEqual(
        first?.inference.backends.map(({ name, url, weight, maxConcurrent }) => [name, url, weight, maxConcurrent]),
        [
          ["local", "http://models-1-ollama:11434", 2, 8],
          ["farm", "http://10.0.0.9:11434", 5, 32],
        ],
      );
    }
  });

  test("use the schema defaults for the sidecar if the spec lists only other backends", () => {
    const [byDefault] = planConfigs(parseSpec());
    const [named] = planConfigs(
      parseSpec({ inference: { backends: [{ name: "farm", url: "http://10.0.0.9:11434" }] } }),
    );
    assert.deepEqual(named?.inference.backends[0], byDefault?.inference.backends[0]);
  });

  test("are those of the spec if the model servers are external or the system has none", () => {
    for (const more of [{ model_servers: { placement: "external" } }, { system: "coordinator" }]) {
      const spec = parseSpec(more);
      for (const { inference } of planConfigs(spec)) assert.deepEqual(inference, spec.inference);
    }
  });
});

test("planCluster still accepts a placement as modelServer", () => {
  const modelServer = { url: "http://gpu-1:9000", modelsDirectory: "/srv/models" };
  const [container] = planConfigs(parseSpec(), { of: () => ({ modelServer }) });
  assert.deepEqual(container?.inference.backends, [{ name: "local", weight: 1, maxConcurrent: 2, ...modelServer }]);
  assert.deepEqual(
    planConfigs(parseSpec(), { of: () => ({ modelServer: "managed" }) }),
    planConfigs(parseSpec(), { of: () => ({ sidecar: "process" }) }),
  );
});

describe("a model server that its node manages", () => {
  const target = { kind: "local-cluster" };
  const managed: Placement = { of: (_identity, position) => ({ sidecar: "process", portShift: position * 10 }) };

  test("has its own loopback port on a host with several nodes", () => {
    const plan = planCluster(parseSpec({ target, model_servers: { placement: "beside" } }), managed);
    assert.deepEqual(
      plan.nodes.map(({ config, endpoints }) => [
        config.inference.modelServer.managed,
        config.inference.backends.map(({ name, url }) => [name, url]),
        endpoints.find(({ purpose }) => purpose === "model-server"),
      ]),
      [11_434, 11_444, 11_454].map((port) => [
        true,
        [["local", `http://127.0.0.1:${port}`]],
        { option: "inference.model_server.port", purpose: "model-server", host: "127.0.0.1", port },
      ]),
    );
  });

  test("has its port shifted even if the spec itself enables it", () => {
    const plan = planCluster(parseSpec({ target, inference: { model_server: { managed: true } } }), managed);
    assert.deepEqual(
      plan.nodes.map(({ config }) => [config.inference.modelServer.port, config.inference.backends[0]?.url]),
      [11_434, 11_444, 11_454].map((port) => [port, `http://127.0.0.1:${port}`]),
    );
  });
});

describe("rejects a model server", () => {
  const getProblems = (more: Record<string, unknown>) =>
    sidecarProblems(parseSpec(more)).map(({ path, message }) => [path, message]);
  const single = (runOn: string) => ({
    members: 1,
    target: {
      kind: "single-node",
      single_node: { run_on: runOn, ...(runOn === "systemd" ? { systemd: { host: "db-1" } } : {}) },
    },
    model_servers: { placement: "beside" },
  });

  test("beside a node in a container or a systemd unit", () => {
    for (const runOn of ["container", "systemd"]) {
      assert.deepEqual(getProblems(single(runOn)), [
        [
          "model_servers.placement",
          "model_servers.placement must be external, with the model server in inference.backends, or " +
            `target.single_node.run_on: process, got "beside": no model server is deployed if run_on is ${runOn}`,
        ],
      ]);
    }
    assert.deepEqual(getProblems(single("process")), []);
  });

  test("that a node in a container would manage", () => {
    const inference = { model_server: { managed: true } };
    for (const kind of ["compose", "kubernetes"]) {
      assert.deepEqual(getProblems({ target: { kind }, inference }), [
        [
          "inference.model_server.managed",
          "inference.model_server.managed must be false if nodes run in containers, got true: the node image does not include a model server",
        ],
      ]);
    }
    assert.deepEqual(getProblems({ target: { kind: "local-cluster" }, inference }), []);
  });

  test("that conflicts with another local backend", () => {
    const backends = [{ name: "local", url: "http://10.0.0.9:11434" }];
    assert.deepEqual(
      getProblems({ inference: { backends } }).map(([path]) => path),
      ["inference.backends.0.url"],
    );
    const models_directory = "/srv/models";
    assert.deepEqual(
      getProblems({
        inference: { backends: [{ name: "local", url: "http://127.0.0.1:11434", models_directory }] },
      }).map(([path]) => path),
      ["inference.backends.0.models_directory"],
    );
    assert.deepEqual(getProblems({ inference: { backends }, model_servers: { placement: "external" } }), []);
  });

  test("with requests above limits, both a GPU count and ids, or a name that is too long", () => {
    const paths = (model_servers: object, more: Record<string, unknown> = {}) =>
      getProblems({ model_servers, ...more }).map(([path]) => path);
    assert.deepEqual(paths({ requests: { cpu: "9", memory: "32Gi" } }), [
      "model_servers.requests.cpu",
      "model_servers.requests.memory",
    ]);
    assert.deepEqual(paths({ requests: { cpu: "500m" }, limits: { cpu: "1" } }), []);
    assert.deepEqual(paths({ gpus: { count: 1, device_ids: ["0"] } }), ["model_servers.gpus.count"]);
    assert.deepEqual(paths({ gpus: { device_ids: ["0"] } }), []);
    assert.deepEqual(paths({ gpus: { device_ids: ["0"] } }, { target: { kind: "kubernetes" } }), [
      "model_servers.gpus.device_ids",
    ]);
    assert.deepEqual(getProblems({ name: "a".repeat(58) }), [
      [
        "name",
        `name must be at most 54 characters, got "${"a".repeat(58)}": model server names are derived from node names and are limited to 63 characters`,
      ],
    ]);
    assert.deepEqual(getProblems({ name: "a".repeat(54) }), []);
  });

  test("whose models have a different retention than the data that they are stored with", () => {
    const problemsFor = (kind: string, section: string, keep_data: boolean, keep_models: boolean) =>
      getProblems({
        ...(kind === "single-node" ? { members: 1 } : {}),
        target: { kind, [section]: { keep_data } },
        model_servers: { placement: "beside", keep_models },
      }).map(([, message]) => message);
    for (const [kind, section, because] of [
      ["kubernetes", "kubernetes", "Kubernetes keeps or deletes all volumes of a StatefulSet together"],
      ["local-cluster", "local_cluster", "the models are stored in the data directories"],
      ["single-node", "single_node", "the models are stored in the data directory"],
    ] as const) {
      assert.deepEqual(problemsFor(kind, section, true, true), []);
      assert.deepEqual(problemsFor(kind, section, false, false), []);
      assert.deepEqual(problemsFor(kind, section, false, true), [
        `model_servers.keep_models must be false, the same as target.${section}.keep_data, got true: ${because}`,
      ]);
      assert.equal(problemsFor(kind, section, true, false).length, 1);
    }
    assert.deepEqual(problemsFor("compose", "compose", false, true), []);
  });
});
