import { describeStoreContract } from "../testing/contract.ts";
import { openContractCluster } from "./testing/contract-cluster.ts";

describeStoreContract("etcd, at a follower of three members", () =>
  openContractCluster(3, async (cluster) => {
    const { followers } = await cluster.roles();
    return followers.slice(0, 1).map(({ clientUrl }) => clientUrl);
  }),
);
