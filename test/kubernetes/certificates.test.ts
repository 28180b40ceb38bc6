/** Peer certificates on real Kubernetes, issued by cert-manager and by the kit's own CA. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { after, before, test, type TestContext } from "node:test";
import { ensureCertManager } from "../../toolchain/testing/kubernetes.mjs";
import { startKubernetes, type Kubernetes } from "../support/kubernetes/cluster.ts";
import type { Changes } from "../support/pulumi-project.ts";
import { underLoad } from "../support/under-load.ts";
import { timed, until } from "../support/until.ts";
import { clusterName, KubernetesStack, memberNames } from "./kubernetes-stack.ts";

const resources = new AsyncDisposableStack();
let kubernetes: Kubernetes;
let stack: KubernetesStack;
let address: string;

/** A CA whose key changes on every renewal of its certificate. */
const caManifests = [
  { kind: "Issuer", metadata: { name: "self-signed" }, spec: { selfSigned: {} } },
  {
    kind: "Certificate",
    metadata: { name: "authority" },
    spec: {
      isCA: true,
      commonName: "authority",
      secretName: "authority",
      privateKey: { algorithm: "ECDSA", size: 256, rotationPolicy: "Always" },
      issuerRef: { kind: "Issuer", name: "self-signed" },
    },
  },
  { kind: "Issuer", metadata: { name: "authority" }, spec: { ca: { secretName: "authority" } } },
].map(({ metadata, ...object }) => ({
  apiVersion: "cert-manager.io/v1",
  ...object,
  metadata: { ...metadata, namespace: clusterName },
}));

const issued: Changes = {
  target: { kubernetes: { create_namespace: false, certificates: { from: "cert-manager", issuer: "authority" } } },
};
const own: Changes = { target: { kubernetes: { create_namespace: false, certificates: { from: "kit" } } } };

before(async () => {
  kubernetes = await startKubernetes({ nodes: 1, customResources: ["cert-manager"] });
  resources.defer(() => kubernetes.stop());
  const manager = spawn(await ensureCertManager(), [kubernetes.kubeconfig], { stdio: "ignore" });
  const ended = once(manager, "exit");
  resources.defer(async () => {
    manager.kill();
    await ended;
  });
  await kubernetes.apply([{ apiVersion: "v1", kind: "Namespace", metadata: { name: clusterName } }, ...caManifests]);
  stack = await KubernetesStack.open(kubernetes);
  resources.defer(() => stack.remove());
  await stack.up(issued);
  address = await stack.address();
});

after(() => resources.disposeAsync());

/** Requests a new certificate from cert-manager, as `cmctl renew` does. */
async function renew(name: string): Promise<void> {
  const serial = () => stack.kubectl("get", "certificate", name, "--output", "jsonpath={.status.revision}");
  const before = await serial();
  const condition = { type: "Issuing", status: "True", reason: "ManuallyTriggered", message: "asked for by a test" };
  const patch = [{ op: "add", path: "/status/conditions/-", value: condition }];
  const args = ["patch", "certificate", name, "--subresource", "status", "--type", "json"];
  await stack.kubectl(...args, "--patch", JSON.stringify(patch));
  await until(`${name} is renewed`, 180_000, async () => ((await serial()) === before ? undefined : true));
}

/** Returns the fingerprints of the CAs that each member currently trusts. */
function getTrustedCas(): Promise<string[]> {
  const program =
    `const { X509Certificate: C } = require("node:crypto");` +
    `const text = require("node:fs").readFileSync("/var/lib/quorumkit/keys/ca.pem", "utf8");` +
    `const all = text.match(/-----BEGIN[^]*?-----END CERTIFICATE-----/g);` +
    `process.stdout.write(all.map((one) => new C(one).fingerprint256).join())`;
  return Promise.all(memberNames(3).map((name) => stack.kubectl("exec", name, "--", "node", "-e", program)));
}

/** Waits until all members trust exactly one CA that differs from `former`. */
function waitForNewCa(t: TestContext, former: string): Promise<string> {
  return timed(t, "another authority alone is trusted", () =>
    until("the former authority is dropped", 900_000, async () => {
      const [first = "", ...others] = await getTrustedCas();
      const settled = first !== former && !first.includes(",") && others.every((one) => one === first);
      return settled ? first : undefined;
    }),
  );
}

test("members adopt a new cert-manager CA while they keep serving", async (t) => {
  const [former = ""] = await getTrustedCas();
  const before = await stack.uids();
  await underLoad(t, address, async () => {
    await renew("authority");
    await renew(`${clusterName}-certificate`);
    await waitForNewCa(t, former);
  });
  assert.deepEqual(await stack.uids(), before);
});

test("the kit's own CA replaces cert-manager's, and is then rotated itself", async (t) => {
  let [former = ""] = await getTrustedCas();
  await underLoad(t, address, async () => {
    await timed(t, "up with the kit's own authority", () => stack.up(own));
    former = await waitForNewCa(t, former);
    await stack.write(own);
    await stack.stack.up({ replace: [await findUrn("cluster-certificates")] });
    await waitForNewCa(t, former);
  });
});

async function findUrn(name: string): Promise<string> {
  const { deployment } = (await stack.stack.exportStack()) as { deployment: { resources: { urn: string }[] } };
  const found = deployment.resources.find(({ urn }) => urn.endsWith(`::${name}`));
  assert.ok(found);
  return found.urn;
}

test("destroy leaves none of them in a namespace that remains", async (t) => {
  await timed(t, "destroy", () => stack.stack.destroy());
  assert.equal(await stack.kubectl("get", "secrets", "--output", "name"), "secret/authority\n");
  assert.equal(
    await stack.kubectl("get", "pods,configmaps,certificates", "--output", "name"),
    ["configmap/kube-root-ca.crt", "certificate.cert-manager.io/authority\n"].join("\n"),
  );
});
