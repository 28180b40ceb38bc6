// Loaded before each test file. Sets the seed and the default number of runs for property tests.
import process from "node:process";
import fc from "fast-check";

const { TEST_SEED: seed, TEST_CASES: cases } = process.env;
fc.configureGlobal({ ...(seed && { seed: Number(seed) }), ...(cases && { numRuns: Number(cases) }) });
