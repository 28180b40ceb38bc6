/** The global stack on the real Pulumi engine. The AWS plugin is not installed and must not be downloaded. */
import assert from "node:assert/strict";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { parse, stringify } from "yaml";
import { layer } from "../../schema/kit/maps.ts";
import { tryRun } from "../support/command.ts";
import { createProject } from "../support/pulumi-project.ts";
import { createStubAccount } from "../support/stand-ins/aws/account.ts";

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

test("adding read_host changes no existing record, and a new routing policy exists before the old one is deleted", async (t) => {
  const project = await createProject();
  t.after(project.remove);
  const { directory } = project;
  const { env, listOperations } = await createStubAccount(join(directory, "aws"), {
    ...process.env,
    ...project.environment,
  });
  const pulumi = async (...args: string[]) => {
    const all = [...args, "--stack", "prod-global", "--non-interactive"];
    const { code, stdout, stderr } = await tryRun("pulumi", all, { cwd: directory, env, timeout: 600_000 });
    assert.equal(code, 0, stdout + stderr);
    return stdout;
  };
  const file = join(directory, "stacks", "prod.yaml");
  const spec = parse((await readFile(file, "utf8")).replaceAll("example.com", "kit.home.arpa")) as {
    regions: { list: object[] };
  };
  /** Returns the provider's operations in order, without the regions' names. */
  const update = async (changes: Record<string, unknown>) => {
    const before = (await listOperations()).length;
    await writeFile(file, stringify(layer(spec, changes)));
    await pulumi("up", "--yes", "--skip-preview");
    return (await listOperations())
      .slice(before)
      .map(({ operation, name }) => `${operation} ${name.replace(/^.*\./, "")}`);
  };
  const inEachRegion = (operation: string) => spec.regions.list.map(() => operation);
  await pulumi("stack", "init");
  await update({});

  const dns = { read_host: "read.coordinator.kit.home.arpa" };
  assert.deepEqual((await update({ regions: { dns } })).sort(), [
    "create cluster-read-alias",
    ...inEachRegion("create latency-record"),
    ...inEachRegion("create read-check"),
  ]);
  assert.equal(await pulumi("stack", "output", "readAddress"), `https://${dns.read_host}\n`);

  const list = spec.regions.list.map((region, latitude) => ({ ...region, location: { latitude, longitude: 0 } }));
  assert.deepEqual(await update({ regions: { dns, list }, load_balancer: { geographic: { enabled: true } } }), [
    ...inEachRegion("create geoproximity-record"),
    "update cluster-read-alias",
    ...inEachRegion("delete latency-record"),
  ]);
});
