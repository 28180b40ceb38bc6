import { defineSequenceTests } from "./suite.ts";

defineSequenceTests("grape");
