/** The commands of the README, exactly as they are written, each section in a fresh clone on Node.js 20. Needs the npm registry. */
import { test } from "node:test";
import { runPage } from "../support/quickstart.ts";
import { publishTools, startUserHost } from "../support/user-host.ts";

for (const section of ["Quick start", "Use it from another repository"]) {
  test(section, async (t) => {
    const userHost = await startUserHost(t);
    await publishTools(userHost, "docker");
    await runPage(t, "README.md", {
      filter: ({ heading }) => heading === section,
      userHost,
      tearDown: "if [ -f Pulumi.dev.yaml ]; then npx --no quorumkit stop; else npm run stop; fi",
    });
  });
}
