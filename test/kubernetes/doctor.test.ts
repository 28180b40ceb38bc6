/** `quorumkit doctor` for a first region and a witness region of the production stacks, while the third region is missing. */
import assert from "node:assert/strict";
import { after, before, test, type TestContext } from "node:test";
import { type DoctorReport, runDoctor, runRegionDoctor } from "../support/doctor.ts";
import { provideKubernetes } from "../support/kubernetes/shared.ts";
import { timed } from "../support/until.ts";
import { startS3Server } from "../support/versitygw.ts";
import { startDnsServer } from "./dns.ts";
import type { KubernetesStack } from "./kubernetes-stack.ts";
import { openRegion, type RegionName } from "./regions.ts";

const resources = new AsyncDisposableStack();
let west: KubernetesStack;
let witness: KubernetesStack;

before(async () => {
  const kubernetes = await provideKubernetes();
  resources.defer(() => kubernetes.stop());
  const buckets = await startS3Server({ host: kubernetes.hostAddress });
  resources.defer(() => buckets.stop());
  const names = await startDnsServer(kubernetes);
  resources.defer(names.stop);
  const { accessKeyId, secretAccessKey } = buckets.owner;
  const storage = { endpoint: buckets.url, access_key_id: accessKeyId, secret_access_key: secretAccessKey };
  // The S3 server accepts only requests that are signed for us-east-1.
  const regions = { "us-west": { members: 1, machines: { region: "us-east-1" } }, "eu-west": { role: "witness" } };
  const open = async (name: RegionName) => {
    await buckets.createBucket(`coordinator-backups-${name}`);
    const stack = await openRegion(kubernetes, name, regions, { backup: { enabled: true, storage } });
    resources.defer(() => stack.remove());
    return stack;
  };
  west = await open("us-west");
  witness = await open("eu-west");
  await Promise.all([west.up(), witness.up()]);
  await names.publish();
});

after(() => resources.disposeAsync());

function assertReport(
  t: TestContext,
  { code, problems, findings }: DoctorReport,
  expectedCode: number,
  expected: string[],
): void {
  const text = findings.map(({ state, name, found }) => `${state} ${name}: ${found}`).join("\n");
  t.diagnostic(text);
  assert.deepEqual({ code, problems }, { code: expectedCode, problems: expected }, text);
}

const alone = ["warning Region links", "warning Regional failover", "warning Restore drill", "warning Witness"];

test("a first region that serves alone passes with warnings", async (t) => {
  assertReport(t, await runRegionDoctor(west, west), 0, alone);
});

test("a witness region fails while its witness has no quorum", async (t) => {
  assertReport(t, await runRegionDoctor(witness, west), 1, ["failed Witness"]);
});

test("without DNS records and a load balancer, the other checks run through a port forward", async (t) => {
  const selector = ["--selector", "app.kubernetes.io/component=load-balancer"];
  await west.kubectl("scale", "deployments", ...selector, "--replicas", "0");
  await west.kubectl("delete", "pods", ...selector, "--grace-period", "1");
  const expected = ["failed Endpoint", "failed DNS", "failed DNS", "warning Port forward", ...alone];
  assertReport(t, await timed(t, "doctor", () => runDoctor(west.project, "prod-us-west")), 1, expected);
});
