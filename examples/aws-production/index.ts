import * as pulumi from "@pulumi/pulumi";
import { loadStack } from "quorumkit";
import { createEksRegion, joinRegions } from "quorumkit/aws";

const spec = loadStack();

async function createRegion() {
  const { cluster, eks } = await createEksRegion("orders", spec);
  const { address, adminToken, backupPassword, tryIt } = cluster;
  return { address, adminToken, backupPassword, tryIt, kubeconfig: eks.kubeconfig };
}

export default pulumi.getStack() === "global" ? await joinRegions("orders", spec) : await createRegion();
