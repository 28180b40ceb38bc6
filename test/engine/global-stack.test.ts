/** Input that the global stack rejects, on the real Pulumi engine. The AWS plugin is not installed and must not be downloaded. */
import assert from "node:assert/strict";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { tryRun } from "../support/command.ts";
import { createProject } from "../support/pulumi-project.ts";

/** Creates a project without any AWS configuration. */
async function withoutAccount(t: TestContext, stack: string) {
  const project = await createProject();
  t.after(project.remove);
  const { directory } = project;
  const env = {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("AWS_"))),
    ...project.environment,
    AWS_SHARED_CREDENTIALS_FILE: join(directory, "none"),
    AWS_CONFIG_FILE: join(directory, "none"),
    AWS_EC2_METADATA_DISABLED: "true",
    PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION: "true",
  };
  const pulumi = async (...args: string[]) => {
    const all = [...args, "--stack", stack, "--non-interactive", "--color", "never"];
    const { code, stdout, stderr } = await tryRun("pulumi", all, { cwd: directory, env, timeout: 600_000 });
    return { code, text: stdout + stderr };
  };
  assert.equal((await pulumi("stack", "init")).code, 0);
  return { directory, pulumi };
}

test("the preview of prod-global reports missing credentials and how to provide them", async (t) => {
  const { pulumi } = await withoutAccount(t, "prod-global");
  const { code, text } = await pulumi("preview");
  assert.notEqual(code, 0);
  assert.match(text, /has 1 problem:\s+aws:profile: no AWS credentials were found.*aws configure sso/);
  assert.doesNotMatch(text, /plugin.*aws|aws.*plugin/i);
});

test("rejects a region change for existing resources in the preview, and accepts the old region again", async (t) => {
  const { directory, pulumi } = await withoutAccount(t, "moved");
  const program = join(directory, "stacks", "index.ts");
  // The file is a symlink into the repository.
  await rm(program);
  await writeFile(
    program,
    `import { Config } from "@pulumi/pulumi";
import { FixedOptions } from "../components/resources/host/cloud.ts";
new FixedOptions("fixed", { values: { "aws:region": new Config("aws").require("region") }, way: "Add a region." });
`,
  );
  const inRegion = (region: string, ...command: string[]) => pulumi(...command, "--config", `aws:region=${region}`);
  const created = await inRegion("us-west-2", "up", "--yes", "--skip-preview");
  assert.equal(created.code, 0, created.text);
  const moved = await inRegion("us-east-1", "preview");
  assert.notEqual(moved.code, 0);
  assert.match(
    moved.text,
    /aws:region cannot change from us-west-2 to us-east-1 .* Revert the change\. Add a region\./,
  );
  const back = await inRegion("us-west-2", "preview", "--expect-no-changes");
  assert.equal(back.code, 0, back.text);
});
