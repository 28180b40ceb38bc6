import { startCompose } from "../procedures/targets/compose.ts";
import { defineGate } from "./gate.ts";

defineGate("compose", startCompose);
