/** Validates every object that the kit creates against a real API server, and with kubeconform against that server's schemas. */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { getNamespace } from "../../components/plan/kubernetes-names.ts";
import type { KubernetesObject } from "../../components/targets/kubernetes/object.ts";
import { tryRun } from "../support/command.ts";
import { startKubernetes, type Kubernetes } from "../support/kubernetes/cluster.ts";
import { crdProjects, ensureKubeconform } from "../../toolchain/testing/kubernetes.mjs";
import { temporaryFolder } from "../support/temporary.ts";
import { until } from "../support/until.ts";
import { schemaLocation, writeSchemas } from "./api-schemas.ts";
import { renderManifests, planSpec, specs } from "./specs.ts";

const planned = specs.map((spec) => {
  const plan = planSpec(spec);
  return { title: spec.title, namespace: getNamespace(plan.spec), manifests: renderManifests(plan) };
});
const all = planned.flatMap(({ manifests }) => manifests);

/** Objects that are really created, because others are created in them or validated by them. One cluster per system is enough. */
const policies = all.filter(
  ({ kind, metadata: { name } }) => kind.startsWith("ValidatingAdmissionPolicy") && /^(?:lone|three)\b/.test(name),
);
const kept = new Set([...all.filter(({ kind }) => kind === "Namespace"), ...policies]);

const resources = new AsyncDisposableStack();
let kubernetes: Kubernetes;

before(async () => {
  kubernetes = await startKubernetes({ nodes: 1, images: [], customResources: crdProjects, checksPolicies: true });
  resources.defer(() => kubernetes.stop());
  await apply([...kept]);
  const adopted = planned.filter(({ manifests }) => !manifests.some(({ kind }) => kind === "Namespace"));
  await kubernetes.apply(adopted.map(({ namespace }) => restrictedNamespace(namespace)));
});

after(() => resources.disposeAsync());

function restrictedNamespace(name: string): object {
  const checks = ["enforce", "warn"].map((check) => [`pod-security.kubernetes.io/${check}`, "restricted"]);
  return { apiVersion: "v1", kind: "Namespace", metadata: { name, labels: Object.fromEntries(checks) as object } };
}

/** The server warns about deprecated versions, unknown fields and overprivileged pods. */
async function apply(manifests: readonly KubernetesObject[], ...options: readonly string[]): Promise<void> {
  const args = ["apply", "--validate=strict", ...options, "--filename", "-"];
  const { code, stdout, stderr } = await kubernetes.tryKubectl(args, { input: documents(manifests) });
  assert.equal(stderr, "");
  assert.equal(code, 0);
  assert.equal(stdout.trim().split("\n").length, manifests.length);
}

/** Applies manifests as a server-side dry run. */
function dryRun(manifests: readonly KubernetesObject[], ...options: readonly string[]): Promise<void> {
  return apply(manifests, "--dry-run=server", ...options);
}

function documents(manifests: readonly KubernetesObject[]): string {
  return manifests.map((manifest) => JSON.stringify(manifest)).join("\n---\n");
}

describe("the API server accepts every object without warnings", { concurrency: 2 }, () => {
  for (const { title, manifests } of planned) {
    test(title, () => dryRun(manifests.filter((manifest) => !kept.has(manifest))));
  }

  test("with server-side apply", async () => {
    const { manifests = [] } = planned.find(({ namespace }) => namespace === "scaled") ?? {};
    await dryRun(
      manifests.filter((manifest) => !kept.has(manifest)),
      "--server-side",
    );
  });
});

test("this check detects an unknown field and an overprivileged pod", async () => {
  const manifests = planned[0]?.manifests ?? [];
  const nodes = manifests.find(({ kind }) => kind === "StatefulSet");
  assert.ok(nodes);
  const { template, ...spec } = nodes["spec"] as { template: { spec: object } };
  const rooted = { ...template, spec: { ...template.spec, hostNetwork: true } };
  await assert.rejects(
    dryRun([{ ...nodes, spec: { ...spec, template, replica: 3 } }]),
    /unknown field \\?"spec\.replica/,
  );
  await assert.rejects(dryRun([{ ...nodes, spec: { ...spec, template: rooted } }]), /violate PodSecurity/);
});

test("admission policy expressions pass type checking", async () => {
  // The policies' wildcard turns the check off. They all have the same expressions, so one copy without it is enough.
  const policy = policies.find(({ kind }) => kind === "ValidatingAdmissionPolicy") ?? assert.fail();
  const resourceRules = [{ apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["configmaps"] }];
  const name = "type-checked";
  const spec = { ...(policy["spec"] as object), matchConstraints: { resourceRules } };
  await kubernetes.apply([{ ...policy, metadata: { name }, spec }]);
  const status = await until(`${name} is checked`, 900_000, async () => {
    const text = await kubernetes.kubectl("get", "validatingadmissionpolicy", name, "--output", "json");
    const checked = JSON.parse(text) as { status?: { observedGeneration?: number; typeChecking?: object } };
    return checked.status?.observedGeneration === undefined ? undefined : checked.status;
  });
  assert.deepEqual(status.typeChecking ?? {}, {});
});

test("kubeconform accepts every object with that server's schemas, and recognizes every kind", async () => {
  using folder = temporaryFolder();
  await writeSchemas(kubernetes, folder.path, new Set(all.map(({ apiVersion }) => apiVersion)));
  const program = await ensureKubeconform();
  const conform = (manifests: readonly KubernetesObject[]) =>
    tryRun(program, ["-strict", "-summary", "-schema-location", `${folder.path}/${schemaLocation}`, "-"], {
      input: documents(manifests),
    });
  const { code, stdout, stderr } = await conform(all);
  assert.equal(code, 0, stdout + stderr);
  assert.match(stdout, new RegExp(`Valid: ${all.length}, Invalid: 0, Errors: 0, Skipped: 0`));

  const [nodes] = all.filter(({ kind }) => kind === "StatefulSet");
  assert.ok(nodes);
  const wrong = await conform([{ ...nodes, spec: { ...(nodes["spec"] as object), replica: 3 } }]);
  assert.match(wrong.stdout, /replica/);
  assert.equal(wrong.code, 1);
});
