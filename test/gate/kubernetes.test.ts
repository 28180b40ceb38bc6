import { startFirstRegion } from "../procedures/targets/kubernetes.ts";
import { defineGate } from "./gate.ts";

defineGate("kubernetes", startFirstRegion);
