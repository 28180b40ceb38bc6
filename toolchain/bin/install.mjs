// Runs before the scripts that need the pinned Node.js, so that they work in a fresh clone.
import { runMain } from "../installer/problem.mjs";
import { ensurePackages } from "./packages.mjs";

await runMain(() => ensurePackages().then(() => 0));
