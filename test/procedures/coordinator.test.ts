import { defineLocalTests } from "./suite.ts";

defineLocalTests("coordinator");
