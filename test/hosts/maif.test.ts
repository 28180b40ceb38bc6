import { defineHostTests } from "./suite.ts";

defineHostTests("maif");
