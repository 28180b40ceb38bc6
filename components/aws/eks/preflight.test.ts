import assert from "node:assert/strict";
import { test } from "node:test";
import { type AccountLimits, lookUpAccount } from "../testing/account-limits.ts";
import { run } from "../testing/pulumi-mocks.ts";
import { checkEks } from "./preflight.ts";

const cluster = {
  name: "prod",
  region: "us-west-2",
  zones: ["a", "b", "c"],
  vcpus: 6,
  paths: { region: "region", version: "version" },
};

const cases: [string, AccountLimits & { version?: string; denied?: string }, RegExp][] = [
  ["an account with enough of everything", { vcpus: 8, addresses: ["x", "y"], version: "1.35" }, /^$/],
  [
    "a new account",
    { vcpus: 5 },
    /^error .* is 5 vCPUs.* at least 8 .*--region us-west-2 .*L-1216C47A --desired-value 32$/,
  ],
  [
    "a second cluster in the region",
    { addresses: ["x", "y", "z"] },
    /^error .*\(3 are in use\).* at least 6 .*L-0263D0A3/,
  ],
  ["the addresses of an interrupted update", { addresses: ["x", "prod-a", "prod-b", "prod-c"] }, /^$/],
  ["an unsupported version", { version: "1.31" }, /^error EKS does not support 1.31.*: 1.34, 1.35$/],
  ["an unknown version", { version: "1.99" }, /^error EKS does not support 1.99/],
  ["extended support", { version: "1.33" }, /^warning .*ended on .*\$365 a month more/],
  ["a running cluster whose support ends soon", { clusters: { prod: "1.34" } }, /^warning .*EKS 1.34 ends on/],
  ["a running cluster with a low quota", { clusters: { prod: "1.35" }, vcpus: 5 }, /^warning .* is 5 vCPUs/],
  [
    "a quota that may not be read",
    { denied: "getEips" },
    /^warning the Elastic IP quota in us-west-2 could not be checked/,
  ],
  ["a region that is down", { denied: "getClusters" }, /^warning the EKS clusters and quotas .* could not be checked/],
];

for (const [title, { version, denied = "nothing", ...limits }, expected] of cases) {
  test(title, async () => {
    const { result } = await run(
      () => checkEks({ ...cluster, version }, {}),
      (token, args) =>
        (token.endsWith(denied) ? undefined : lookUpAccount(token, args, limits)) ?? assert.fail("denied"),
    );
    assert.match(
      result.problems.map(({ severity, message, want }) => `${severity} ${message} ${want}`).join("\n"),
      expected,
    );
  });
}
