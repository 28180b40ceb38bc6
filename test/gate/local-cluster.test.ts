import { startLocalCluster } from "../procedures/targets/local-cluster.ts";
import { defineGate } from "./gate.ts";

defineGate("local-cluster", startLocalCluster);
