/** Fault injection on real clusters under key-value load. define-tests.ts lists the environment variables. */
import { describe } from "node:test";
import { defineTest } from "./define-tests.ts";
import { scenarios } from "./scenarios.ts";

// Two at a time, since a scenario mostly waits.
describe("clusters under load with injected faults", { concurrency: 2 }, () => {
  for (const scenario of scenarios) defineTest(scenario);
});
