import { describeStoreContract } from "../testing/contract.ts";
import { openContractCluster } from "./testing/contract-cluster.ts";

describeStoreContract("etcd, with the endpoints of three members", () =>
  openContractCluster(3, ({ endpoints }) => endpoints),
);
