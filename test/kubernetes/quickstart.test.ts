/**
 * The Kubernetes quick starts, exactly as they are written, on a host that has only their prerequisites. Only `kind` is a
 * stand-in, because its node image needs a registry.
 */
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test, type TestContext } from "node:test";
import { ensureKubernetes } from "../../toolchain/testing/kubernetes.mjs";
import { type Docker, provideBaseImage, provideDocker } from "../support/docker.ts";
import { imageKinds } from "../support/images.ts";
import { startKubernetes } from "../support/kubernetes/cluster.ts";
import { containerdSocket } from "../support/kubernetes/containerd.ts";
import { runPage } from "../support/quickstart.ts";
import { publishTools, startUserHost } from "../support/user-host.ts";

let docker: Docker;

before(async () => {
  docker = await provideDocker();
  await provideBaseImage(docker);
});

after(() => docker.stop());

async function runQuickStart(t: TestContext, name: string): Promise<void> {
  // Like kind's default cluster, it has one Kubernetes node. It has only the third-party images, which kind would pull.
  const kubernetes = await startKubernetes({ nodes: 1, images: imageKinds });
  t.after(() => kubernetes.stop());
  const worker = kubernetes.workers[0]?.machine.pid;
  const ctr = `nsenter --target ${worker} --mount --net --pid -- ctr --address ${containerdSocket} --namespace k8s.io`;
  const kind = `case "$*" in
    "create cluster --name quorumkit") cp '${kubernetes.kubeconfig}' "$KUBECONFIG" ;;
    "load docker-image --name quorumkit "*) docker save "\${@:5}" | ${ctr} images import - ;;
    "delete cluster --name quorumkit") rm "$KUBECONFIG" ;;
    *) echo "the stand-in does not support: kind $*" >&2; exit 2 ;;
  esac`;
  const userHost = await startUserHost(t);
  await publishTools(userHost, "kubernetes");
  copyFileSync((await ensureKubernetes()).kubectl, join(userHost.root, "usr/local/bin/kubectl"));
  await runPage(t, join("docs", "quickstart", `${name}.md`), {
    userHost,
    env: { DOCKER_HOST: docker.host },
    standIns: { kind },
  });
}

test("kubernetes: three members serve a key over TLS", (t) => runQuickStart(t, "kubernetes"));

test("multi-region: the standby takes over with the primary's data", (t) => runQuickStart(t, "multi-region"));
