import assert from "node:assert/strict";
import { test } from "node:test";
import { readClusterSpec } from "../../cluster-spec.ts";
import { looksLikeRegularExpression } from "./patterns.ts";

test("a dot before a wildcard looks like a regular expression, except in a version", () => {
  for (const pattern of ["v.*", "release-.*", "team/.*", "v1.2-.*"])
    assert.ok(looksLikeRegularExpression(pattern), pattern);
  for (const pattern of ["v*", "v1.*", "v*.*.*", "1.2.*", "docker.io/*"])
    assert.ok(!looksLikeRegularExpression(pattern), pattern);
});

test("the warning names the pattern and its wildcard form", () => {
  const artifacts = {
    quotas: [{ repositories: ["team/.*"], max_size: "1Gi" }],
    retention: { tags: [{ repositories: ["*"], tags: ["*"], except: ["v1.*", "release-.*"], keep_last: 1 }] },
  };
  const { errors, warnings } = readClusterSpec({ name: "images", system: "maif", artifacts });
  assert.deepEqual(errors, []);
  assert.deepEqual(
    warnings.map(({ path, want }) => [path, want]),
    [
      ["artifacts.retention.tags[0].except[1]", '"release-*"'],
      ["artifacts.quotas[0].repositories[0]", '"team/*"'],
    ],
  );
});
