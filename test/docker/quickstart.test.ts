/** The Docker quick start, exactly as it is written, on the tests' Docker daemon. */
import { test } from "node:test";
import { provideBaseImage, provideDocker } from "../support/docker.ts";
import { provideImages } from "../support/images.ts";
import { runPage } from "../support/quickstart.ts";

test("compose: three members accept writes while one is stopped", async (t) => {
  const docker = await provideDocker();
  t.after(() => docker.stop());
  // Docker would pull these. The page builds quorumkit's own images.
  await provideBaseImage(docker);
  await provideImages(docker);
  await runPage(t, "docs/quickstart/compose.md", {
    hostNetwork: true,
    env: { DOCKER_HOST: docker.host },
    // The page's prerequisite for a daemon with a different socket. Without it, no step runs.
    setUp: `sed -i 's|^      kind: compose$|&\\n      compose: { docker_host: "${docker.host}" }|' stacks/Pulumi.coordinator-compose.yaml
      grep docker_host stacks/Pulumi.coordinator-compose.yaml`,
    tearDown: "npm run stop -- --stack coordinator-compose",
  });
});
