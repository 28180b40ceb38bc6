import { describeStoreContract } from "../testing/contract.ts";
import { openContractCluster } from "./testing/contract-cluster.ts";

describeStoreContract("etcd, one member", () => openContractCluster(1, ({ endpoints }) => endpoints));
