import { defineSequenceTests } from "./suite.ts";

defineSequenceTests("maif");
