import { defineLocalTests } from "./suite.ts";

defineLocalTests("ollamamax");
