/** Tests the jobs in examples/pull-request: their permissions, that they preview the merge result, and their docs. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { folderFor } from "../../../test/support/temporary.ts";
import { verdictTitles, verdicts } from "../report.ts";

interface Step {
  uses?: string;
  run?: string;
}
interface Workflow {
  on: object;
  permissions: object;
  jobs: Record<string, { steps: Step[] }>;
}

const root = join(import.meta.dirname, "../../..");

function read(file: string): unknown {
  return parse(readFileSync(join(root, "examples/pull-request", file), "utf8"));
}

/**
 * Creates a clone on a branch that is behind its base, and returns a function that runs a job in it. npm, npx and curl are
 * stubs: npx prints its arguments and the files that differ from the given commit.
 */
function cloneBehindItsBase(folder: string) {
  const programs = join(folder, "bin");
  mkdirSync(programs);
  const npx = '#!/bin/sh\necho "$@" | sed "s/$4/BASE/"\ngit diff --name-only "$4" HEAD\nls\nexit ${CODE:-0}\n';
  for (const [name, text] of Object.entries({ npx, npm: "#!/bin/sh\n", curl: "#!/bin/sh\n" })) {
    writeFileSync(join(programs, name), text);
    chmodSync(join(programs, name), 0o755);
  }
  const run = (directory: string, script: string, env: NodeJS.ProcessEnv = {}) =>
    execFileSync("bash", ["-e", "-c", script], {
      cwd: join(folder, directory),
      encoding: "utf8",
      stdio: ["ignore", "pipe", "pipe"],
      env: {
        PATH: `${programs}:${process.env["PATH"] ?? ""}`,
        HOME: folder,
        GIT_CONFIG_NOSYSTEM: "1",
        ...env,
      },
    });
  const commit = "git add . && git -c user.name=test -c user.email=test@localhost commit --quiet --message change";
  mkdirSync(join(folder, "origin"));
  run("origin", `git init --quiet --initial-branch main && touch first && ${commit}`);
  run(".", "git clone --quiet origin clone");
  run("clone", `git checkout --quiet -b branch && touch ours && ${commit}`);
  run("origin", `touch theirs && ${commit}`);
  return (script: string, env?: NodeJS.ProcessEnv) => run("clone", script, env);
}

test("GitHub: the workflows always run, have minimal permissions and use pinned actions", () => {
  const [preview, drift] = ["preview", "drift"].map((name) => read(`github/${name}.yml`) as Workflow);
  assert.ok(preview && drift);
  assert.deepEqual(preview.on, { pull_request: null, merge_group: null });
  assert.deepEqual(preview.permissions, { contents: "read", "pull-requests": "write", statuses: "write" });
  assert.deepEqual(drift.permissions, { contents: "read", issues: "write", "id-token": "write" });
  const steps = [preview, drift].flatMap(({ jobs }) => Object.values(jobs).flatMap((job) => job.steps));
  for (const action of steps.flatMap(({ uses }) => uses ?? [])) assert.match(action, /@[0-9a-f]{40}$/);
});

test("GitHub: compares the merge commit with its base", (t) => {
  const run = cloneBehindItsBase(folderFor(t));
  run(
    "git fetch --quiet && git checkout --quiet origin/main && git -c user.name=t -c user.email=t@t merge --quiet branch",
  );
  const { jobs } = read("github/preview.yml") as Workflow;
  const script = jobs["preview"]?.steps.at(-1)?.run ?? "";
  const output = run(script, { MERGED_WITH: "HEAD^1" });
  assert.equal(output, "quorumkit preview --since BASE --comment github\nours\nfirst\nours\ntheirs\n");
});

test("GitHub: drift does not fail the job, but a stack that cannot be checked does", (t) => {
  const run = cloneBehindItsBase(folderFor(t));
  const { jobs } = read("github/drift.yml") as Workflow;
  const script = jobs["drift"]?.steps.at(-1)?.run ?? "";
  for (const CODE of ["0", "3"]) run(script, { CODE });
  for (const CODE of ["1", "4"]) assert.throws(() => run(script, { CODE }));
});

test("GitLab: the branch is merged first", (t) => {
  const run = cloneBehindItsBase(folderFor(t));
  const { preview } = read("gitlab/.gitlab-ci.yml") as { preview: { script: string[] } };
  const output = run(preview.script.join("\n"), { CI_MERGE_REQUEST_TARGET_BRANCH_NAME: "main" });
  assert.match(output, /\nquorumkit preview --since BASE --comment gitlab\nours\nfirst\nours\ntheirs\n$/);
});

test("the docs explain each verdict, worst first", () => {
  const page = readFileSync(join(root, "docs/pull-requests.md"), "utf8");
  const [table = ""] = /^\| Verdict .*(?:\n\|.*)+/m.exec(page) ?? [];
  const rows = [...table.matchAll(/^\| (.+?) +\| (.+?) +\|/gm)].map(([, title, value]) => [title, value]);
  assert.deepEqual(
    rows.slice(2),
    verdicts.map((verdict) => [verdictTitles[verdict], `\`${verdict}\``]),
  );
});
