/** The program that `pulumi up` runs: reads and validates the stack file, and creates its cluster. */
import { loadStack } from "@quorumkit/components";
import { createCluster } from "./cluster.ts";

// A single default export, because the set of outputs depends on the target.
export default await createCluster("cluster", loadStack());
