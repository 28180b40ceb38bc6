import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { readClusterSpec } from "@quorumkit/schema";
import { parse } from "yaml";
import { describeCosts } from "./costs.ts";
import { estimateRegion } from "./platform/requirements.ts";

const read = (path: string) => readFileSync(new URL(`../../${path}`, import.meta.url), "utf8");
const { value: spec } = readClusterSpec(parse(read("examples/aws-production/orders.yaml")));
const region = spec?.regions.list[0];
assert.ok(spec && region);

test("the docs show what the preview of the example prints", () => {
  const printed = describeCosts("The region us-west", estimateRegion(spec, region).quantities);
  assert.ok(read("docs/aws.md").includes(printed), printed);
});

test("the vCPUs follow the zones, or the requests if those are larger", () => {
  const resources = { ...spec.resources, requests: { ...spec.resources.requests, cpu: "4" } };
  assert.deepEqual(
    [spec, { ...spec, resources }].map((each) => estimateRegion(each, region).vcpus),
    [6, 14],
  );
});
