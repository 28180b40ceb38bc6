import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { modelGrid, shortNames } from "./model-grid.js";

const backend = (id, more = {}) => ({
  id,
  node_id: id.split("/")[0],
  healthy: true,
  draining: false,
  models: [],
  ...more,
});
const model = (name, copies, wanted = 1) => ({
  name,
  digest: "new",
  size: 10,
  wanted_copies: wanted,
  copies: copies.map(([id, loaded = false, digest = "new"]) => ({
    backend: id,
    node_id: id.split("/")[0],
    loaded,
    digest,
  })),
});

describe("the grid of models and nodes", () => {
  test("lists under-replicated models first, and nodes in numeric order", () => {
    const backends = ["m-10/local", "m-2/local", "m-1/local"].map((id) => backend(id));
    const models = [model("b", [["m-1/local"]]), model("a", [["m-1/local"]]), model("z", [["m-2/local"]], 2)];
    const { nodes, rows } = modelGrid(backends, models);
    assert.deepEqual(nodes, ["m-1", "m-2", "m-10"]);
    assert.deepEqual(
      rows.map(({ name }) => name),
      ["z", "a", "b"],
    );
  });

  test("combines the model servers of a node", () => {
    const loaded = { name: "a", loaded: { size_vram: 7 } };
    const backends = [backend("m-1/cpu"), backend("m-1/gpu", { models: [loaded] })];
    const { rows } = modelGrid(backends, [model("a", [["m-1/cpu"], ["m-1/gpu", true]])]);
    assert.deepEqual(rows[0]?.cells, [
      { node: "m-1", state: "loaded", usable: true, current: true, memory: 7, backends: ["m-1/cpu", "m-1/gpu"] },
    ]);
  });

  test("marks outdated copies and copies that receive no requests", () => {
    const backends = [backend("m-1/a", { healthy: false }), backend("m-2/a", { draining: true }), backend("m-3/a")];
    const copies = [["m-1/a"], ["m-2/a"], ["m-3/a", false, "old"], ["m-4/gone"]];
    const { rows } = modelGrid(backends, [model("a", copies)]);
    assert.deepEqual(
      rows[0]?.cells.map(({ usable, current }) => [usable, current]),
      [
        [false, true],
        [false, true],
        [true, false],
        // No node lists its model server any more.
        [false, true],
      ],
    );
  });

  test("is empty without model servers and models", () => {
    assert.deepEqual(modelGrid([], []), { nodes: [], rows: [] });
  });
});

describe("short column names", () => {
  for (const [names, prefix, short] of [
    [["ollama-dev-1", "ollama-dev-12"], "ollama-dev-", ["1", "12"]],
    [["eu-1", "us-1"], "", ["eu-1", "us-1"]],
    [["gpu", "gpu-2"], "", ["gpu", "gpu-2"]],
    [["models-1"], "", ["models-1"]],
    [[], "", []],
  ]) {
    test(names.join(", ") || "none", () => {
      assert.deepEqual(shortNames(names), { prefix, names: short });
    });
  }
});
