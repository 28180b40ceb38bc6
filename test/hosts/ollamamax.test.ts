import { defineHostTests } from "./suite.ts";

defineHostTests("ollamamax");
