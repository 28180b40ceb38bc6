/** The contract of the API, on three members with Weaviate. */
import type { TestContext } from "node:test";
import { testApiContract } from "../../node-runtime/workloads/vectors/testing/api-contract.ts";
import { testLargeCollection } from "../../node-runtime/workloads/vectors/testing/large-contract.ts";
import { testAgainstModel } from "../../node-runtime/workloads/vectors/testing/model-contract.ts";
import { testOperations } from "../../node-runtime/workloads/vectors/testing/operations-contract.ts";
import { testTenants } from "../../node-runtime/workloads/vectors/testing/tenant-contract.ts";
import { GrapeCluster } from "./grape-cluster.ts";

async function start(t: TestContext, vectors: object) {
  const cluster = await GrapeCluster.start(t, 3, { vectors });
  const [follower = ""] = cluster.running.others(await cluster.running.leader());
  return { client: cluster.client(follower) };
}

testApiContract(start);
testOperations(start);
// Finding the leader would need a credential.
testTenants(async (t, vectors, sections) => ({
  client: (await GrapeCluster.start(t, 3, { vectors, ...sections })).client("node-2"),
}));
testAgainstModel(start);
testLargeCollection(start);
