/** The documented procedures on Compose. */
import { defineContainerTests } from "../procedures/suite.ts";
import { startCompose } from "../procedures/targets/compose.ts";

defineContainerTests(startCompose);
