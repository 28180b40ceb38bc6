/**
 * Rolling updates and member replacements under load, on the production stack in standby mode. The other regions do not exist,
 * and lookups of their names time out.
 */
import assert from "node:assert/strict";
import { Agent } from "node:https";
import { after, before, test, type TestContext } from "node:test";
import { getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import { Load } from "../procedures/load.ts";
import { requestJson } from "../support/json-request.ts";
import type { KubernetesClient } from "../support/kubernetes/client.ts";
import { provideKubernetes } from "../support/kubernetes/shared.ts";
import { until } from "../support/until.ts";
import { sample } from "../support/matrix.ts";
import { startS3Server } from "../support/versitygw.ts";
import { type Client, importFixture } from "../workloads/fixture.ts";
import type { KubernetesStack } from "./kubernetes-stack.ts";
import { getOutput, openRegion } from "./regions.ts";

/** The stack file names the cluster, whatever its system. */
const pods = ["coordinator-3", "coordinator-2", "coordinator-1"];

let kubernetes: KubernetesClient;

before(async () => {
  kubernetes = await provideKubernetes();
});

after(() => kubernetes.stop());

async function connect(stack: KubernetesStack): Promise<Client> {
  const host = "us-west.coordinator.example.com";
  const agent = new Agent({ ca: await getOutput(stack, "caCertificate"), servername: host });
  const authorization = `Bearer ${await getOutput(stack, "adminToken")}`;
  const { hostname } = new URL(await stack.address());
  return (path, options) =>
    requestJson(`https://${hostname}${path}`, { ...options, agent, headers: { host, authorization } });
}

async function underLoad(t: TestContext, load: Load, procedure: () => Promise<unknown>): Promise<void> {
  const done = new AbortController();
  const pause = load.writeUntil(done.signal);
  try {
    await procedure();
  } finally {
    done.abort();
    t.diagnostic(`${t.fullName}: longest pause of writes ${(await pause).toFixed(1)} s, ${load.count} records`);
  }
}

/** Follows docs/scaling.md, but continues as soon as the disruption budget allows an eviction, as a node drain would. */
async function replaceMember(stack: KubernetesStack, pod: string): Promise<void> {
  const untilAllowed = (count: string) =>
    until(`the budget allows ${count} evictions`, 1_260_000, async () => {
      const allowed = await stack.kubectl(
        "get",
        "pdb",
        "coordinator",
        "--output",
        "jsonpath={.status.disruptionsAllowed}",
      );
      return allowed.trim() === count || undefined;
    });
  await stack.kubectl("delete", "pvc", `data-${pod}`, "--wait=false");
  await stack.kubectl("delete", "pod", pod);
  await untilAllowed("0");
  await untilAllowed("1");
}

/** For each system, an option that cannot change, and a change of it. */
const migrations = {
  maif: ["artifacts.storage.backend", { artifacts: { storage: { backend: "s3", s3: { bucket: "blocks" } } } }],
  grape: ["system", { system: "maif" }],
  coordinator: ["system", { system: "maif" }],
  ollamamax: ["model_servers.placement", { model_servers: { placement: "beside", keep_models: false } }],
} as const;

for (const system of sample(["maif", "grape", "coordinator", "ollamamax"] as const, 2)) {
  test(system, async (t) => {
    const { name } = getWorkload(system);
    const fixture = await importFixture(name);
    const s3 = await startS3Server({ host: kubernetes.hostAddress });
    for (const region of ["us-west", "us-east"]) await s3.createBucket(`coordinator-backups-${region}`);
    const { accessKeyId, secretAccessKey } = s3.owner;
    const storage = { endpoint: s3.url, access_key_id: accessKeyId, secret_access_key: secretAccessKey };
    const changes = {
      backup: { enabled: true, storage },
      system,
      [name]: (await fixture.setUp?.(t, kubernetes.hostAddress)) ?? {},
      ...(system === "ollamamax" && { model_servers: { placement: "external" } }),
      target: {
        kubernetes: {
          keep_data: false,
          admission_policy: false,
          // The mocks of Ollama run on the host.
          ...(system === "ollamamax" && { network_policies: { egress_networks: [`${kubernetes.hostAddress}/32`] } }),
        },
      },
    };
    // The S3 server accepts only requests that are signed for us-east-1.
    const stack = await openRegion(
      kubernetes,
      "us-west",
      { "us-west": { machines: { region: "us-east-1" } } },
      changes,
    );
    t.after(async () => {
      await stack.remove().finally(s3.stop);
      await kubernetes.kubectl("delete", "namespace", "us-west", "--ignore-not-found");
    });
    await stack.up();
    const client = await connect(stack);
    const load = new Load(fixture, () => [client]);
    await load.write(30);

    await t.test("a change that abandons the data is rejected", async () => {
      const [option, change] = migrations[system];
      await stack.write(change);
      await assert.rejects(stack.stack.preview(), new RegExp(`${option} cannot change`));
    });

    await t.test("rolling update", async (t) => {
      await underLoad(t, load, () => stack.up({ resources: { limits: { memory: "2Gi" } } }));
      const limits = "jsonpath={.items[*].spec.containers[0].resources.limits.memory}";
      assert.equal((await stack.kubectl("get", "pods", ...pods, "--output", limits)).trim(), "2Gi 2Gi 2Gi");
    });

    await t.test("replace every member in turn", async (t) => {
      await underLoad(t, load, async () => {
        for (const pod of pods) await replaceMember(stack, pod);
      });
      await load.verify([client]);
    });
  });
}
