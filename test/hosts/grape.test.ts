import { defineHostTests } from "./suite.ts";

defineHostTests("grape");
