import { startSingleNode } from "../procedures/targets/single-node.ts";
import { defineGate } from "./gate.ts";

defineGate("single-node", startSingleNode);
