import assert from "node:assert/strict";
import { test } from "node:test";
import { crdProjects, withoutTemplate } from "./kubernetes.mjs";

test("replaces Helm template expressions in a CRD, and changes nothing else", () => {
  const text = "# START {{- if x }}\nlabels:\n  app: '{{ template \"name\" . }}'\n  kept: '{a}'\n";
  assert.equal(withoutTemplate(text), "# START {{- if x }}\nlabels:\n  app: chart\n  kept: '{a}'\n");
});

test("offers the CRDs that the components check for", () => {
  assert.deepEqual([...crdProjects].sort(), [
    "cert-manager",
    "gateway-api",
    "prometheus-operator",
    "vertical-pod-autoscaler",
  ]);
});
