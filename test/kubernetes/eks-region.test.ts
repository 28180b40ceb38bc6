/** A region of prod.yaml with `platform: eks`, on the real engine. AWS is a stub, whose EKS cluster is the test Kubernetes. */
import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { layer } from "@quorumkit/schema";
import { parse, stringify } from "yaml";
import { defaultImages } from "@quorumkit/schema/internal/concerns/default-images.ts";
import { createStubAccount } from "../support/stand-ins/aws/account.ts";
import { tryRun } from "../support/command.ts";
import { startKubernetes, type Kubernetes } from "../support/kubernetes/cluster.ts";
import { createProject, type Project } from "../support/pulumi-project.ts";

const resources = new AsyncDisposableStack();
const region = "prod-eu-west";
let kubernetes: Kubernetes;
let project: Project;
let account: Awaited<ReturnType<typeof createStubAccount>>;

async function pulumi(stack: string, ...args: string[]) {
  const all = [...args, "--stack", stack, "--non-interactive", "--color", "never"];
  const { code, stdout, stderr } = await tryRun("pulumi", all, {
    cwd: project.directory,
    env: account.env,
    timeout: 600_000,
  });
  return { code, text: stdout + stderr };
}

async function succeed(stack: string, ...args: string[]): Promise<string> {
  const { code, text } = await pulumi(stack, ...args);
  assert.equal(code, 0, text);
  return text;
}

before(async () => {
  kubernetes = await startKubernetes({ nodes: 1, images: ["node"] });
  resources.defer(() => kubernetes.stop());
  await kubernetes.apply([
    { apiVersion: "storage.k8s.io/v1", kind: "CSIDriver", metadata: { name: "ebs.csi.eks.amazonaws.com" } },
  ]);
  project = await createProject();
  resources.defer(project.remove);
  account = await createStubAccount(
    join(project.directory, "aws"),
    { ...process.env, ...project.environment },
    kubernetes.kubeconfig,
  );

  // eu-west is a witness, which needs one small pod. The names of home.arpa never leave the local network.
  const file = join(project.directory, "stacks", "prod.yaml");
  const spec = parse((await readFile(file, "utf8")).replaceAll("example.com", "kit.home.arpa")) as {
    regions: { list: object[] };
  };
  const eks = { platform: "eks", eks: { api_networks: ["203.0.113.0/24"], deletion_protection: false } };
  const list = spec.regions.list.map((one, index) => ({
    ...one,
    ...eks,
    ...(index === 2 && { role: "witness", backups: {} }),
  }));
  const preloaded = { image: defaultImages.node, image_pull_policy: "Never", keep_data: false };
  const changes = {
    regions: { list, dns: { create_zone: true } },
    target: { kubernetes: preloaded },
    load_balancer: { image: defaultImages.loadBalancer },
  };
  await writeFile(file, stringify(layer(spec, changes)));
  for (const stack of ["prod-global", region]) await succeed(stack, "stack", "init");
});

after(() => resources.disposeAsync());

test("a region's stack asks for the global stack", async () => {
  const { code, text } = await pulumi(region, "preview");
  assert.notEqual(code, 0);
  assert.match(text, /error: cannot read the secret quorumkit\/coordinator-eu-west in eu-west-1.*global stack first/);
});

test("after the global stack, one update creates the platform, the witness and its DNS record", async () => {
  await succeed("prod-global", "up", "--yes", "--skip-preview");
  const text = await succeed(region, "up", "--yes");
  assert.match(text, /StatefulSet cluster-nodes create/);
  const kubectl = (...args: string[]) => kubernetes.kubectl("--namespace", "coordinator", ...args);
  const id = "coordinator-witness-eu-west-1";
  assert.equal(await kubectl("get", "pod", id, "--output=jsonpath={.status.phase}"), "Running");
  assert.equal(await kubectl("get", "pvc", `data-${id}`, "--output=jsonpath={.spec.storageClassName}"), "gp3");
  const address = await kubectl("get", "service", id, "--output=jsonpath={.status.loadBalancer.ingress[0].ip}");
  const record = (await account.listOperations()).findLast(({ kind }) => kind === "Record");
  assert.partialDeepStrictEqual(record?.inputs, { name: `${id}.eu-west.internal.kit.home.arpa`, records: [address] });
  assert.doesNotMatch(text, /external-dns/);

  const secret = (await succeed("prod-global", "stack", "output", "regionsSecret", "--show-secrets")).trim();
  assert.match(secret, /^\w{48}$/);
  assert.ok(!text.includes(secret) && !(await project.readBackend()).includes(secret));
});

test("a second update of either stack changes nothing", async () => {
  await succeed("prod-global", "preview", "--expect-no-changes");
  assert.match(await succeed(region, "preview", "--expect-no-changes"), /warning: \S+ is waiting for/);
});

test("pulumi destroy deletes the Kubernetes objects, then the EKS cluster, then its NAT gateways, and keeps the VPC", async () => {
  const text = await succeed(region, "destroy", "--yes", "--skip-preview");
  assert.ok(
    text.search(/Cluster cluster-platform-eks-cluster deleting/) > text.search(/Service cluster-voter-1 deleted/),
    text,
  );
  const deleted = (await account.listOperations()).flatMap(({ operation, kind }) =>
    operation === "delete" ? kind : [],
  );
  const order = ["Record", "Cluster", "NatGateway"];
  assert.deepEqual([...new Set(deleted.filter((kind) => [...order, "Vpc", "Secret"].includes(kind)))], order);
});
