/** A mutating webhook that acts like a platform: it assigns user IDs as OpenShift does, and injects a proxy as Istio does. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import type { V1Pod } from "@kubernetes/client-node";
import { createCertificates } from "../support/kubernetes/certificates.ts";
import type { KubernetesClient } from "../support/kubernetes/client.ts";
import { podImage } from "../support/kubernetes/containerd.ts";
import { getAddresses } from "../support/kubernetes/network.ts";
import { temporaryFolder } from "../support/temporary.ts";

export const assignedId = 1_000_680_000;

const proxy = {
  name: "proxy",
  image: podImage,
  resources: { requests: { cpu: "1m", memory: "8Mi" }, limits: { cpu: "100m", memory: "64Mi" } },
  securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
};

function createPatch({ metadata, spec }: V1Pod): object[] {
  const add = (path: string, value: unknown) => ({ op: "add", path, value });
  const ids = ["runAsUser", "fsGroup"].map((field) => add(`/spec/securityContext/${field}`, assignedId));
  return [
    ...(spec?.securityContext?.runAsUser === undefined ? ids : []),
    ...(metadata?.labels?.["sidecar.istio.io/inject"] === "true" ? [add("/spec/containers/0", proxy)] : []),
  ];
}

/** Applies to the pods of one namespace until it is disposed. */
export async function startPlatformWebhook(kubernetes: KubernetesClient, namespace: string): Promise<AsyncDisposable> {
  const { index, hostAddress } = kubernetes;
  using folder = temporaryFolder();
  const { file } = await createCertificates(folder.path, getAddresses(index), [
    { name: "webhook", address: hostAddress },
  ]);
  const tls = { cert: readFileSync(file("webhook.crt")), key: readFileSync(file("webhook.key")) };
  const server = createServer(tls, (request, response) => {
    void json(request).then((body) => {
      const { request: review, ...head } = body as { request: { uid: string; object: V1Pod } };
      const patch = Buffer.from(JSON.stringify(createPatch(review.object))).toString("base64");
      response.setHeader("content-type", "application/json");
      response.end(
        JSON.stringify({ ...head, response: { uid: review.uid, allowed: true, patchType: "JSONPatch", patch } }),
      );
    });
  });
  await once(server.listen(0, hostAddress), "listening");
  const webhook = {
    name: "platform.example.com",
    admissionReviewVersions: ["v1"],
    sideEffects: "None",
    namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": namespace } },
    rules: [{ apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["pods"] }],
    clientConfig: {
      url: `https://${hostAddress}:${(server.address() as AddressInfo).port}`,
      caBundle: readFileSync(file("ca.crt"), "base64"),
    },
  };
  const kind = "MutatingWebhookConfiguration";
  await kubernetes.apply([
    { apiVersion: "admissionregistration.k8s.io/v1", kind, metadata: { name: "platform" }, webhooks: [webhook] },
  ]);
  return {
    async [Symbol.asyncDispose]() {
      await kubernetes.kubectl("delete", kind, "platform");
      server.close().closeAllConnections();
    },
  };
}
