import assert from "node:assert/strict";
import { test } from "node:test";
import { environmentTargets, readEnvironment } from "./environment.ts";

test("maps variables to their options", () => {
  const { value, problems } = readEnvironment({
    NODE_ID: "node-7",
    HOST: "127.0.0.1",
    PORT: "8081",
    DATA_DIR: "/data",
    LOG_LEVEL: "DEBUG",
    BOOTSTRAP_PEERS: "/dns4/a/tcp/4001, /dns4/b/tcp/4001",
    PEERS: "coordinator-node2.example.com:8080,node-3@10.0.0.3",
    UNRELATED: "x",
  });
  assert.deepEqual(problems, []);
  assert.deepEqual(value, {
    node: { id: "node-7" },
    cluster: {
      peers: [
        { id: "coordinator-node2", host: "coordinator-node2.example.com", port: 8080 },
        { id: "node-3", host: "10.0.0.3" },
      ],
    },
    api: { host: "127.0.0.1", port: 8081 },
    p2p: { bootstrap_peers: ["/dns4/a/tcp/4001", "/dns4/b/tcp/4001"] },
    storage: { data_dir: "/data" },
    monitoring: { log_level: "debug" },
  });
});

test("uses the first non-empty variable of an option", () => {
  assert.deepEqual(readEnvironment({ NODE_ID: "", GRAPE_NODE_ID: "grape-1", MAIF_NODE_ID: "maif-1" }).value, {
    node: { id: "grape-1" },
  });
});

test("reports a malformed peer list with the variable name and a valid example", () => {
  for (const text of ["a b", "shop_node_2:8080"]) {
    const [problem, ...others] = readEnvironment({ PEERS: text }).problems;
    assert.deepEqual(
      [problem?.where, problem?.path, problem?.got, others],
      ["environment variable PEERS", "cluster.peers", text, []],
    );
    assert.deepEqual(readEnvironment({ PEERS: problem?.want.split("for example ")[1] }).problems, []);
  }
});

test("rust-log: uses the global level and ignores module directives", () => {
  const levels = {
    "info,hyper=warn": "info",
    "hyper=debug, WARN": "warn",
    "error,debug/conn.*,x": "debug",
    trace: "debug",
    off: "error",
    "hyper=warn": undefined,
    my_crate: undefined,
  };
  for (const [text, level] of Object.entries(levels)) {
    const { value, problems } = readEnvironment({ RUST_LOG: text });
    assert.deepEqual([value, problems], [level === undefined ? {} : { monitoring: { log_level: level } }, []], text);
  }
  assert.deepEqual(readEnvironment({ LOG_LEVEL: "WARNING", RUST_LOG: "debug" }).value, {
    monitoring: { log_level: "warn" },
  });
});

test("ignores a collector endpoint that the node does not support", () => {
  assert.deepEqual(readEnvironment({ OTEL_EXPORTER_OTLP_ENDPOINT: "unix:///run/otel.sock" }).value, {});
  assert.deepEqual(readEnvironment({ OTEL_EXPORTER_OTLP_ENDPOINT: "http://otel_collector:4318" }).value, {
    monitoring: { tracing: { endpoint: "http://otel_collector:4318" } },
  });
});

test("no two options are set by the same variable", () => {
  const names = environmentTargets.flatMap(({ variables }) => variables);
  assert.equal(new Set(names).size, names.length);
});
