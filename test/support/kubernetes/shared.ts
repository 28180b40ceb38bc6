/** One cluster for all test files of a run that need nothing special. They use it one after the other. */
import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { imageTargets } from "../../../toolchain/image/names.ts";
import { findUsedFiles } from "../../../toolchain/testing/references.mjs";
import { runAttached } from "../command.ts";
import { root } from "../toolchain.ts";
import { type Connection, KubernetesClient } from "./client.ts";
import { startKubernetes } from "./cluster.ts";
import { findDifferences, resetCluster, type Snapshot, takeSnapshot } from "./reset.ts";

/** Names a JSON file with the {@link SharedCluster}. */
const sharedClusterVariable = "QUORUMKIT_TEST_KUBERNETES";

interface SharedCluster extends Connection {
  baseline: Snapshot;
}

const options = { nodes: 1, images: imageTargets };

/**
 * Returns an empty cluster with one worker and the images of the node and the load balancer. `stop()` deletes the objects that
 * the test has added. A test that changes the worker or an existing object must use `startKubernetes`.
 */
export async function provideKubernetes(): Promise<KubernetesClient> {
  const file = process.env[sharedClusterVariable];
  if (file === undefined) return startKubernetes(options);
  const { baseline, ...connection } = JSON.parse(readFileSync(file, "utf8")) as SharedCluster;
  const shared: KubernetesClient = new KubernetesClient(connection, () => resetCluster(shared, baseline));
  // An earlier file may have failed before it cleaned up, which must not fail this one.
  const differences = await findDifferences(shared, baseline).catch((error: unknown) => [String(error)]);
  if (differences.length === 0) return shared;
  console.error(`starting a new cluster, because the shared one is not clean: ${differences.join(", ")}`);
  return startKubernetes(options);
}

async function runWithSharedCluster(command: string, args: string[]): Promise<number> {
  const kubernetes = await startKubernetes(options);
  try {
    const { index, kubeconfig, hostAddress, kubectlPath } = kubernetes;
    const baseline = await takeSnapshot(kubernetes);
    const file = join(dirname(kubeconfig), "shared.json");
    writeFileSync(
      file,
      JSON.stringify({ index, kubeconfig, hostAddress, kubectlPath, baseline } satisfies SharedCluster),
    );
    return await runAttached(command, args, { [sharedClusterVariable]: file });
  } finally {
    await kubernetes.stop();
  }
}

// `shared.ts RUNNER… FILE…` runs the files that share the cluster first. It stops the cluster before it runs the others,
// because an idle cluster would still compete with theirs.
if (import.meta.main) {
  const [command = "", ...args] = process.argv.slice(2);
  const files = args.filter((arg) => arg.endsWith(".test.ts"));
  const flags = args.filter((arg) => !files.includes(arg));
  const sharing = files.filter((file) => findUsedFiles(root, [file]).has(relative(root, import.meta.filename)));
  const others = files.filter((file) => !sharing.includes(file));
  const sharingCode = sharing.length > 0 ? await runWithSharedCluster(command, [...flags, ...sharing]) : 0;
  const othersCode = others.length > 0 ? await runAttached(command, [...flags, ...others]) : 0;
  process.exitCode = sharingCode || othersCode;
}
