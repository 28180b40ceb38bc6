import { defineLocalTests } from "./suite.ts";

defineLocalTests("maif");
