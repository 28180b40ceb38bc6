import { startHosts } from "../procedures/targets/hosts.ts";
import { defineGate } from "./gate.ts";

defineGate("hosts", startHosts);
