/** Errors for missing CI variables name the variable and where to set it. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { folderFor } from "../../../test/support/temporary.ts";
import { startForge } from "../../../test/support/stand-ins/forge.ts";
import { openForge } from "./index.ts";

test("names each missing variable", async (t) => {
  await using running = await startForge();
  const folder = folderFor(t);
  const lacking = (name: "github" | "gitlab", changed: NodeJS.ProcessEnv): string => {
    const env = { ...running.job(name, folder), ...changed };
    try {
      openForge(name, "shop", { env, now: () => 0, wait: () => Promise.resolve() });
      return "nothing";
    } catch (error) {
      return (error as Error).message;
    }
  };
  const github = "GitHub Actions sets it in every workflow step; outside GitHub Actions, omit `--comment github`";
  const gitlab = "GitLab CI sets it in every job; outside GitLab CI, omit `--comment gitlab`";
  for (const name of ["REPOSITORY", "API_URL", "SERVER_URL", "RUN_ID", "RUN_ATTEMPT", "EVENT_PATH"]) {
    assert.equal(lacking("github", { [`GITHUB_${name}`]: "" }), `GITHUB_${name} is missing: ${github}`);
  }
  for (const name of ["CI_API_V4_URL", "CI_PROJECT_ID", "CI_PROJECT_URL", "CI_PIPELINE_ID", "CI_COMMIT_SHA"]) {
    assert.equal(lacking("gitlab", { [name]: "" }), `${name} is missing: ${gitlab}`);
  }
  assert.equal(
    lacking("github", { GITHUB_TOKEN: undefined }),
    "GITHUB_TOKEN is missing: add `GITHUB_TOKEN: ${{ github.token }}` to the step's `env`",
  );
  assert.match(
    lacking("gitlab", { QUORUMKIT_GITLAB_TOKEN: " " }),
    /^QUORUMKIT_GITLAB_TOKEN is missing: create a project/,
  );
  assert.equal(lacking("github", { GITHUB_RUN_ID: "x" }), `GITHUB_RUN_ID is not a number: ${github}`);
  assert.equal(lacking("github", { GITHUB_API_URL: "api.github.com" }), `GITHUB_API_URL is not a valid URL: ${github}`);
  assert.match(
    lacking("github", { GITHUB_TOKEN: "one\ntwo" }),
    /^GITHUB_TOKEN contains spaces or [^\n]* the step's `env`$/,
  );
  writeFileSync(join(folder, "event.json"), "no JSON");
  const unreadable = `GITHUB_EVENT_PATH does not point to a readable JSON file: ${github}`;
  assert.equal(lacking("github", { GITHUB_EVENT_PATH: join(folder, "event.json") }), unreadable);
});
