import assert from "node:assert/strict";
import { test } from "node:test";
import type { EngineEvent } from "@pulumi/pulumi/automation/index.js";
import { offlinePreviewPrefix } from "../../../components/plan/kubernetes-names.ts";
import type { Verdict } from "../report.ts";
import { explainFailure } from "./explain.ts";
import { diagnostic, buildUrn } from "./testing/events.ts";

const node = buildUrn("quorumkit:local-cluster:LocalCluster$quorumkit:host:NodeProcess", "a");
const volume = buildUrn("quorumkit:compose:ComposeCluster$docker:index/volume:Volume", "data");
const policy = {
  policyEvent: {
    policyPackName: "house-rules",
    policyName: "no-public-port",
    enforcementLevel: "mandatory",
    resourceUrn: node,
  },
} as unknown as EngineEvent;

const cases: [string, { events?: EngineEvent[]; stderr?: string }, Verdict, string | RegExp][] = [
  [
    "mistakes in a stack file",
    { events: [diagnostic("error", "pulumi.InputPropertiesError: Pulumi.prod.yaml has 1 problem:\n  line 3\n")] },
    "refused",
    "Pulumi.prod.yaml has 1 problem:\n  line 3",
  ],
  [
    "a host without AWS credentials",
    {
      events: [
        diagnostic(
          "error",
          "pulumi.InputPropertiesError: the stack has 1 problem:\n  aws:profile: no AWS credentials were found",
        ),
      ],
    },
    "unknown",
    "This host has no access to the AWS account.",
  ],
  [
    "a mistake on a host without AWS credentials",
    {
      events: [
        diagnostic(
          "error",
          "pulumi.InputPropertiesError: 2 problems:\n  aws:region: unset\n  no AWS credentials were found",
        ),
      ],
    },
    "refused",
    /aws:region/,
  ],
  [
    "a region that was previewed without its cluster",
    { events: [diagnostic("warning", `${offlinePreviewPrefix} its version`)] },
    "unknown",
    "The Kubernetes cluster is unreachable from this host.",
  ],
  [
    "a refusal of the provider, without the value",
    {
      events: [
        diagnostic("error", "resource 'a': property config value {hunter2} has a problem: it can't change", node),
      ],
    },
    "refused",
    "it can't change",
  ],
  [
    "protected resources",
    {
      events: [
        diagnostic(
          "error",
          `Preview failed: resource "${node}" cannot be deleted\nbecause it is protected. To unprotect`,
          node,
        ),
        diagnostic(
          "error",
          `unable to replace resource "${volume}" as part of replacing "${node}" as it is currently marked for protection.`,
        ),
      ],
    },
    "refused",
    /^The change deletes or replaces protected resources: a and data\./,
  ],
  ["a policy", { events: [policy] }, "refused", "Policy pack house-rules: a violates no-public-port"],
  [
    "no Docker",
    { events: [diagnostic("error", "1 error occurred:\n* Error pinging Docker server: …", volume)] },
    "unknown",
    /^Docker is unreachable/,
  ],
  [
    "no Kubernetes",
    { events: [diagnostic("error", "target.kubernetes.context: it does not answer. Fix: start it")] },
    "unknown",
    /^The Kubernetes cluster is unreachable/,
  ],
  ["a wrong passphrase", { stderr: "error: incorrect passphrase" }, "failed", /passphrase is missing or incorrect/],
  [
    "a damaged secret",
    { stderr: "validating stack config: bad value: illegal base64 data" },
    "failed",
    /cannot be decrypted/,
  ],
  [
    "a program that throws: its text may quote secrets",
    { events: [diagnostic("error", "Error: hunter2 is no URL")] },
    "failed",
    "The program failed (exit code 1). Run `pulumi preview --stack prod` to see the error.",
  ],
  [
    "somebody else's resource",
    { events: [diagnostic("error", "hunter2", volume)] },
    "failed",
    "docker:Volume data failed (exit code 1). Run `pulumi preview --stack prod` to see the error.",
  ],
];

for (const [name, { events = [], stderr = "" }, verdict, reason] of cases) {
  test(`${name}: ${verdict}`, () => {
    const failure = explainFailure({ complete: false, code: 1, events, stderr }, "prod");
    assert.equal(failure.verdict, verdict);
    if (typeof reason === "string") assert.equal(failure.reason, reason);
    else assert.match(failure.reason, reason);
    assert.doesNotMatch(failure.reason, /hunter2/);
  });
}
