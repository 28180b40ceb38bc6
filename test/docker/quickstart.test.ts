/** The Docker quick start, exactly as it is written, on a host that has only its prerequisites. */
import { test } from "node:test";
import { provideBaseImage, provideDocker } from "../support/docker.ts";
import { provideImages } from "../support/images.ts";
import { runPage } from "../support/quickstart.ts";
import { publishTools, startUserHost } from "../support/user-host.ts";

test("compose: three members accept writes while one is stopped", async (t) => {
  const docker = await provideDocker();
  t.after(() => docker.stop());
  // Docker would pull these. The page builds quorumkit's own images.
  await provideBaseImage(docker);
  await provideImages(docker);
  const userHost = await startUserHost(t);
  await publishTools(userHost, "docker");
  await runPage(t, "docs/quickstart/compose.md", {
    userHost,
    setUp: `ln -s ${docker.host.replace("unix://", "")} /var/run/docker.sock`,
    tearDown: "npm run stop -- --stack coordinator-compose",
  });
});
