/** The contracts of the Qdrant API and of the search features, on three members with Weaviate. */
import { testQdrantApi } from "../../node-runtime/workloads/vectors/testing/qdrant-contract.ts";
import { testSearchFeatures } from "../../node-runtime/workloads/vectors/testing/search-contract.ts";
import { GrapeCluster } from "../vectors/grape-cluster.ts";

const start: Parameters<typeof testQdrantApi>[0] = async (t, vectors, sections) => ({
  client: (await GrapeCluster.start(t, 3, { vectors, ...sections })).client("node-2"),
});

testQdrantApi(start);
testSearchFeatures(start, "weaviate");
