import assert from "node:assert/strict";
import { test } from "node:test";
import { upstream } from "@quorumkit/schema/internal/workloads/artifacts/upstreams.ts";
import { getRemoteName, resolveName } from "./names.ts";

test("a name stands for a cached repository through its prefix, ns or unprefixed_repositories", () => {
  const upstreams = [
    { registry: "docker.io", unprefixedRepositories: ["library/*", "g*"] },
    { registry: "ghcr.io:5000" },
  ];
  const parsed = upstreams.map((each) => upstream.parse(each));
  for (const [name, namespace, expected] of [
    ["team/app", undefined, "team/app"],
    ["team/app", "ghcr.io:5000", "ghcr.io-5000/team/app"],
    ["ghcr.io-5000/team/app", undefined, "ghcr.io-5000/team/app"],
    ["library/alpine", undefined, "docker.io/library/alpine"],
    ["library/alpine", "own.test", "library/alpine"],
  ] as const) {
    assert.equal(resolveName(parsed, name, namespace), expected);
  }
  assert.equal(getRemoteName(upstream.parse({ registry: "docker.io" }), "docker.io/alpine"), "library/alpine");
});
