import assert from "node:assert/strict";
import { test } from "node:test";
import * as library from "@pulumi/policy";
import { policies } from "./policies.ts";
import { quorumkitPolicies, readProps } from "./pulumi.ts";
import { unknownValue } from "./resource.ts";

/** The proxy that wraps properties; exported without types. */
const { unknownCheckingProxy } = library as unknown as { unknownCheckingProxy: (props: object) => object };

/** Pulumi's sentinel for a string that is unknown during a preview. */
const unknownString = "04da6b54-80e4-46f7-96ec-b56ff0331ba9";

test("maps errors to mandatory and warnings to advisory, keeping the policy names", () => {
  const adapted = quorumkitPolicies();
  assert.deepEqual(
    adapted.map(({ name, enforcementLevel }) => [name, enforcementLevel]),
    policies.map(({ name, severity }) => [name, severity === "error" ? "mandatory" : "advisory"]),
  );
});

test("copies properties, and an unknown value does not hide the others", () => {
  const props = { a: unknownString, list: ["one", { b: unknownString, c: 1 }], nothing: null };
  assert.deepEqual(readProps(unknownCheckingProxy(props)), {
    a: unknownValue,
    list: ["one", { b: unknownValue, c: 1 }],
    nothing: null,
  });
});

test("reports a finding with its resource", () => {
  const range = quorumkitPolicies().find(({ name }) => name === "options-in-range") as library.ResourceValidationPolicy;
  assert.equal(typeof range.validateResource, "function");
  const reported: [string, string | undefined][] = [];
  const report: library.ReportViolation = (message, urn) => reported.push([message, urn]);
  const props = unknownCheckingProxy({
    config: { system: "coordinator", node: { id: "a" }, storage: { max_size: "none" } },
  });
  const args = { type: "quorumkit:host:NodeUnit", name: "a", urn: "urn:a", props, opts: {}, getConfig: () => ({}) };
  const [validate] = [range.validateResource].flat();
  void validate?.(args as never, report);
  assert.equal(reported.length, 1);
  assert.match(reported[0]?.[0] ?? "", /^node a: .*max_size/);
  assert.equal(reported[0]?.[1], "urn:a");
});
