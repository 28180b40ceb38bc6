/** The contract of the Qdrant API, on three members with Weaviate. */
import { testQdrantApi } from "../../node-runtime/workloads/vectors/testing/qdrant-contract.ts";
import { GrapeCluster } from "../vectors/grape-cluster.ts";

testQdrantApi(async (t, vectors, sections) => ({
  client: (await GrapeCluster.start(t, 3, { vectors, ...sections })).client("node-2"),
}));
