/** The package schema that the provider serves. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { schemaFile } from "../../../components/provider/core/server.ts";
import { handlers } from "../../../components/provider/registry.ts";
import type { ObjectSpec } from "../../../schema/emit/package-types.ts";
import { generateProviderSchema } from "./provider-schema.ts";

const text = generateProviderSchema();
const { resources, types } = JSON.parse(text) as {
  resources: Record<string, ObjectSpec & { isComponent?: true; inputProperties: ObjectSpec["properties"] }>;
  types: Record<string, Partial<ObjectSpec> & { enum?: { value: string }[] }>;
};

test("the checked-in schema is up to date", () => {
  assert.equal(readFileSync(schemaFile, "utf8"), text, "run `npm run generate`");
});

test("lists every resource of the provider", () => {
  const custom = Object.keys(resources).filter((type) => resources[type]?.isComponent !== true);
  assert.deepEqual(custom.sort(), [...handlers.keys()].sort());
});

test("lists the cluster components, each with its own args and secret outputs", () => {
  const components = Object.entries(resources)
    .filter(([, { isComponent }]) => isComponent)
    .map(([type, { inputProperties, properties }]) => [
      type,
      ["discovered", "overrides", "runtime"].filter((name) => name in inputProperties).join(),
      Object.keys(properties)
        .filter((name) => properties[name]?.secret)
        .join(),
    ]);
  assert.deepEqual(components, [
    ["quorumkit:compose:ComposeCluster", "overrides", "grafanaPassword,adminToken,apiKeys,backupPassword,pullSecrets"],
    [
      "quorumkit:hosts:HostCluster",
      "overrides,runtime",
      "grafanaPassword,alertRules,adminToken,apiKeys,backupPassword,pullSecrets",
    ],
    [
      "quorumkit:kubernetes:KubernetesCluster",
      "discovered,overrides",
      "grafanaPassword,adminToken,apiKeys,backupPassword,pullSecrets",
    ],
    ["quorumkit:local-cluster:LocalCluster", "overrides,runtime", "adminToken,apiKeys,backupPassword,pullSecrets"],
    ["quorumkit:single-node:SingleNode", "overrides,runtime", "adminToken,apiKeys,backupPassword,pullSecrets"],
  ]);
});

test("the components' args are typed, and marked as plain, secret or deprecated", () => {
  const getOption = (type: string, name: string) => types[`quorumkit:index:${type}`]?.properties?.[name];
  const members = resources["quorumkit:single-node:SingleNode"]?.inputProperties["members"];
  assert.partialDeepStrictEqual(members, { type: "integer", plain: true });
  assert.partialDeepStrictEqual(getOption("Security", "adminToken"), { type: "string", secret: true });
  assert.match(getOption("Gc", "maxPause")?.deprecationMessage ?? "", /^Retired, and has no effect/);
  assert.deepEqual(
    types["quorumkit:index:SecurityAuthProvidersType"]?.enum?.map(({ value }) => value),
    ["jwt", "oauth2", "api_key"],
  );
});

for (const [type, handler] of handlers) {
  test(`${type} checks every input that its schema names`, async () => {
    const names = Object.keys(resources[type]?.inputProperties ?? {});
    const context = { urn: "", log: () => Promise.resolve(), signal: new AbortController().signal };
    // A symbol is never a valid input, so an input that is not rejected is unknown to the handler.
    const failures = await handler.check?.(
      context,
      undefined,
      Object.fromEntries(names.map((name) => [name, Symbol()])),
    );
    assert.deepEqual(failures?.map(({ property }) => property).sort(), names.sort());
  });
}
