import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterSpecSchema } from "../cluster-spec.ts";
import { camelCase, wirePath } from "../kit/naming.ts";
import { listOptions, schemaAt, unwrap } from "../kit/walk.ts";
import { engines, workloads } from "./index.ts";

test("names, systems, metric prefixes and jobs are unique", () => {
  const columns = [
    workloads.map(({ name }) => name),
    workloads.map(({ system }) => system.name),
    workloads.map(({ system }) => system.metricPrefix),
    workloads.map(({ system }) => system.job),
  ];
  for (const values of columns) assert.deepEqual([...new Set(values)], values);
});

test("the cluster spec has each workload's sections and the options that it refers to", () => {
  for (const { name, options, clusterOptions, implicitValues, regionOptions = [] } of workloads) {
    for (const [section, schema] of Object.entries({ [name]: options, ...clusterOptions })) {
      const found = schemaAt(clusterSpecSchema, [section]);
      assert.ok(found !== undefined && unwrap(found) === schema, section);
    }
    for (const path of [...Object.keys({ ...implicitValues }), ...regionOptions]) {
      assert.ok(schemaAt(clusterSpecSchema, path.split(".")), path);
    }
  }
});

test("the options that engines and volumes mention in messages exist", () => {
  for (const { engine, volumes = [] } of workloads) {
    const paths = [engine ?? [], volumes, engine?.volumes ?? []]
      .flat()
      .flatMap(({ options }) => Object.values(options));
    for (const path of paths) assert.ok(schemaAt(clusterSpecSchema, path.split(".").map(camelCase)), path);
  }
});

test("the option for an engine's URL is hot, because members and gateways share all other options on Kubernetes", () => {
  const options = listOptions(clusterSpecSchema);
  for (const { url } of engines.map((engine) => engine.options)) {
    assert.equal(options.find(({ path }) => wirePath(path) === url)?.details.apply, "hot", url);
  }
});
