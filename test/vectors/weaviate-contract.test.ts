/** The contract of the API, on three members with Weaviate. */
import { testApiContract } from "../../node-runtime/workloads/vectors/testing/api-contract.ts";
import { testLargeCollection } from "../../node-runtime/workloads/vectors/testing/large-contract.ts";
import { testAgainstModel } from "../../node-runtime/workloads/vectors/testing/model-contract.ts";
import { GrapeCluster } from "./grape-cluster.ts";

async function start(...[t, vectors]: Parameters<Parameters<typeof testApiContract>[0]>) {
  const cluster = await GrapeCluster.start(t, 3, { vectors });
  const [follower = ""] = cluster.running.others(await cluster.running.leader());
  return { client: cluster.client(follower) };
}

testApiContract(start);
testAgainstModel(start);
testLargeCollection(start);
