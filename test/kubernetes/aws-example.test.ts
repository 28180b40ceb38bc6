/**
 * examples/aws-production from a released package, without a Docker daemon. AWS is a stub: its EKS cluster is the test
 * Kubernetes, which has no images, and ECR and S3 are local servers.
 */
import assert from "node:assert/strict";
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { layer } from "@quorumkit/schema";
import { parse, stringify } from "yaml";
import { tryRun } from "../support/command.ts";
import { provideDocker } from "../support/docker.ts";
import { type Kubernetes, startKubernetes } from "../support/kubernetes/cluster.ts";
import { allowRegistry } from "../support/kubernetes/containerd.ts";
import { type ConsumerProject, createConsumerProject } from "../support/packed-kit.ts";
import { startRegistry } from "../support/registry.ts";
import { releaseKit } from "../support/released-kit.ts";
import { createStubAccount } from "../support/stand-ins/aws/account.ts";
import { root } from "../support/toolchain.ts";
import { startS3Server } from "../support/versitygw.ts";
import { ensureCrane } from "../../toolchain/installer/provide.mjs";

const resources = new AsyncDisposableStack();
let kubernetes: Kubernetes;
let project: ConsumerProject;
let env: NodeJS.ProcessEnv;
let images: string[];

/** Runs a command that must succeed. The stub's records are its only source of names. */
async function shell(command: string): Promise<string> {
  const script = `mount --bind aws/hosts /etc/hosts && mount --bind aws/nsswitch.conf /etc/nsswitch.conf && ${command} 2>&1`;
  const { code, stdout } = await tryRun("unshare", ["--mount", "bash", "-c", script], {
    cwd: project.directory,
    env,
    timeout: 1_200_000,
  });
  assert.equal(code, 0, stdout);
  return stdout;
}

/** The test's load balancer does not terminate TLS, so the certificate is that of nginx. */
function curl(path: string, args = ""): Promise<string> {
  const token = "$(pulumi stack output adminToken --show-secrets --stack us-west)";
  return shell(
    `curl --fail-with-body -sSk -H "authorization: Bearer ${token}" ${args} 'https://api.orders.kit.home.arpa/api/v1/${path}'`,
  );
}

function editSpec(changes: Record<string, unknown>, edit = (text: string) => text): void {
  const file = join(project.directory, "orders.yaml");
  writeFileSync(file, stringify(layer(parse(edit(readFileSync(file, "utf8"))) as Record<string, unknown>, changes)));
}

const kubectl = (...args: string[]) => kubernetes.kubectl("--namespace", "orders", ...args);

before(async () => {
  const docker = await provideDocker();
  const release = await releaseKit(resources, docker).finally(docker.stop);
  await ensureCrane();
  kubernetes = await startKubernetes({ images: [] });
  resources.defer(() => kubernetes.stop());
  await kubernetes.apply([
    { apiVersion: "storage.k8s.io/v1", kind: "CSIDriver", metadata: { name: "ebs.csi.eks.amazonaws.com" } },
  ]);
  const ecr = await startRegistry(resources, { address: kubernetes.hostAddress });
  for (const { machine } of kubernetes.workers) allowRegistry(machine, ecr);
  images = Object.values(release.images).map((image) => image.replace(/^.*\/(.*):.*@/, `${ecr}/orders-us-west/$1@`));
  const s3 = await startS3Server({ host: kubernetes.hostAddress });
  resources.defer(s3.stop);
  await s3.createBucket("us-west");

  project = await createConsumerProject(join(root, "examples", "aws-production"));
  resources.defer(project.remove);
  await project.run(
    "npm",
    "install",
    "--no-audit",
    "--no-fund",
    "--prefer-offline",
    release.tarball,
    "@pulumi/kubernetes@4.25.0",
  );
  const account = await createStubAccount(join(project.directory, "aws"), project.env, kubernetes.kubeconfig);
  writeFileSync(join(project.directory, "aws", "nsswitch.conf"), "passwd: files\ngroup: files\nhosts: files\n");
  env = { ...account.env, AWS_STUB_REGISTRY: ecr, DOCKER_HOST: `unix://${project.directory}/no-docker.sock` };
  const storage = { access_key_id: s3.owner.accessKeyId, secret_access_key: s3.owner.secretAccessKey };
  appendFileSync(join(project.directory, "Pulumi.us-west.yaml"), `    backup: ${JSON.stringify({ storage })}\n`);
  const changes = {
    backup: { storage: { endpoint: s3.url } },
    observability: { prometheus: { enabled: false } },
    target: { kubernetes: { keep_data: false } },
  };
  editSpec(changes, (text) =>
    text
      .replaceAll("example.com", "kit.home.arpa")
      // The S3 server accepts only requests that are signed for us-east-1.
      .replaceAll("us-east-1", "us-east-2")
      .replaceAll("us-west-2", "us-east-1")
      .replaceAll(/ +backups: .*\n/g, "")
      .replaceAll(
        /- name: (.*)\n/g,
        "$&      backups: { bucket: $1 }\n      eks: { api_networks: [203.0.113.0/24], deletion_protection: false }\n",
      ),
  );
});

after(() => resources.disposeAsync());

test("the shared name accepts a write as soon as the first region is up, and the next preview is empty", async () => {
  await shell("npx quorumkit start --stack global");
  const text = await shell("npx quorumkit start --stack us-west");
  assert.match(text, /us-west costs about \$\d+ a month/);
  assert.doesNotMatch(text, /do not work from this host|--cacert|exited prematurely/);
  assert.match(await curl("kv/order", `-X PUT --json '"kept"'`), /mod_revision/);
  await shell("pulumi preview --stack us-west --expect-no-changes");
  assert.doesNotMatch(await kubectl("logs", "orders-1"), /should be at least/);
});

test("all pods run the release's images from ECR, and the load balancers run apart", async () => {
  const list = async (field: string, ...args: string[]) =>
    new Set((await kubectl("get", "pods", ...args, `--output=jsonpath={.items[*].spec.${field}}`)).split(" "));
  assert.deepEqual(await list("containers[*].image"), new Set(images));
  assert.equal((await list("nodeName", "--selector=app.kubernetes.io/component=load-balancer")).size, 2);
  assert.match(await kubectl("get", "service", "orders-public", "--output=yaml"), /ssl-cert: arn:aws:acm:/);
});

test("after both stacks are destroyed, a second deployment restores the encrypted backup", async () => {
  // The first request may join a backup that began before the write.
  await curl("backups", "-X POST");
  await curl("backups", "-X POST");
  assert.match(await curl("backups"), /"encrypted":true/);
  await shell("pulumi destroy --stack us-west --yes --skip-preview");
  await shell("pulumi destroy --stack global --yes --skip-preview --exclude-protected");
  assert.equal(await kubernetes.kubectl("get", "pvc", "--all-namespaces", "--output=name"), "");

  await shell("npx quorumkit start --stack global");
  editSpec({ restore: { from: "s3://us-west/orders" } });
  await shell("npx quorumkit start --stack us-west");
  assert.match(await curl("kv/order"), /"value":"kept"/);
  assert.match(await curl("kv/order", "-X PUT --json 2"), /mod_revision/);
});
