import { defineHostTests } from "./suite.ts";

defineHostTests("coordinator");
