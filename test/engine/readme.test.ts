/** The commands of the README, exactly as they are written. Needs the npm registry, and the default ports on localhost. */
import { test } from "node:test";
import { runPage } from "../support/quickstart.ts";

test("a node starts and stores a key, and the package deploys a cluster from another repository", async (t) => {
  await runPage(t, "README.md", {
    // CI runs this command itself.
    filter: ({ commands }) => !commands.startsWith("npm test "),
    hostNetwork: true,
    tearDown: "if [ -f Pulumi.dev.yaml ]; then npx --no quorumkit stop; else npm run stop; fi",
  });
});
