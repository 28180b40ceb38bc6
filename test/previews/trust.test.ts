/** A preview with limited visibility: what it reports, what it never reveals, and that it changes nothing. */
import assert from "node:assert/strict";
import { appendFile, mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { Preview, StackPreview } from "../../cli/preview/report.ts";
import { tryRun } from "../support/command.ts";
import { until } from "../support/until.ts";
import { PreviewedCluster, stack } from "./running-cluster.ts";

let cluster: PreviewedCluster;

before(async () => {
  cluster = await PreviewedCluster.start();
});

after(() => cluster[Symbol.asyncDispose]());

/** Returns the report's only stack. */
function only({ stacks }: Preview): StackPreview {
  const [first, ...others] = stacks;
  assert.ok(first !== undefined && others.length === 0, JSON.stringify(stacks));
  return first;
}

async function assertUnchanged(work: () => Promise<void>): Promise<void> {
  const snapshot = async () => {
    const { text: stacks } = await cluster.project.pulumi("stack", "ls", "--json");
    const { text: state } = await cluster.project.pulumi("stack", "export", "--stack", stack);
    return { stacks, state, files: await cluster.git("status", "--porcelain", "--", "stacks") };
  };
  const before = await snapshot();
  await work();
  assert.deepEqual(await snapshot(), before);
}

test("a different home directory changes nothing", async () => {
  const elsewhere = { XDG_STATE_HOME: join(cluster.project.directory, "elsewhere") };
  for (const args of [[], ["--look"]]) {
    const { stdout } = await cluster.preview(["--stack", stack, ...args, "--format", "json"], undefined, elsewhere);
    assert.equal(only(JSON.parse(stdout) as Preview).verdict, "nothing", stdout);
  }
});

test("from a different host, plans no starts and reports the nodes as unchecked", async () => {
  const { directory, environment } = cluster.project;
  // That host has neither the nodes' processes nor their files.
  const script = `mount -t tmpfs none "$XDG_STATE_HOME" && exec node_modules/.bin/quorumkit "$@"`;
  const there = ["--fork", "--pid", "--mount-proc", "--mount", "sh", "-c", script, "sh"];
  const command = ["preview", "--stack", stack, "--look", "--format", "json"];
  const env = { ...process.env, ...environment };
  const { stdout, stderr } = await tryRun("unshare", [...there, ...command], { cwd: directory, env });
  const { verdict, basis, unchecked } = only(JSON.parse(stdout || stderr) as Preview);
  assert.deepEqual([verdict, basis], ["nothing", "state"]);
  assert.deepEqual(unchecked, ["The nodes, because they run on a different host"]);
});

test("keeps the selected stack selected, even if a preview is aborted", async () => {
  await cluster.project.pulumi("stack", "init", "dev");
  await cluster.report("--stack", stack);
  const { directory, environment } = cluster.project;
  const env = { ...process.env, ...environment };
  const broken = [
    "-s",
    "INT",
    "-k",
    "20",
    "2",
    process.execPath,
    "node_modules/.bin/quorumkit",
    "preview",
    "--stack",
    stack,
  ];
  await tryRun("timeout", broken, { cwd: directory, env });
  const { text } = await cluster.project.pulumi("stack", "--show-name");
  assert.equal(text.trim(), "dev");
  await cluster.project.pulumi("stack", "rm", "dev", "--yes");
});

test("removes an older commit's verdict before the new verdict is ready", async () => {
  const { comments } = cluster.forge.forge;
  await cluster.comment();
  assert.match(comments[0]?.text ?? "", /no changes/);
  const newer = cluster.preview(["--stack", stack, "--comment", "github"], { head: "d".repeat(40) });
  const text = await until("the new commit stands there", 90_000, () => {
    const [comment] = comments;
    return Promise.resolve(comment?.text.includes("dddddddddd") === true ? comment.text : undefined);
  });
  assert.match(text, /Previewing/);
  assert.doesNotMatch(text, /no changes/);
  await newer;
  assert.match(comments[0]?.text ?? "", /no changes[^]+Commit dddddddddd/);
});

test("a preview that fails entirely reports that instead of a verdict", async () => {
  const { comments, statuses } = cluster.forge.forge;
  const { code, stderr } = await cluster.preview(["--stack", stack, "--since", "nowhere", "--comment", "github"], {});
  assert.equal(code, 1);
  assert.match(stderr, /commit not found/);
  assert.match(comments[0]?.text ?? "", /\*\*The preview failed\*\*\./);
  assert.equal(statuses.at(-1)?.state, "failure");
  comments.length = 0;
});

test("no output contains a secret", async () => {
  const secrets = ["token-of-the-admin-0123456789", "key-in-an-override-0123456789", "pass-in-a-url-0123456789"];
  const [admin = "", key = "", url = ""] = secrets;
  const security = { admin_token: admin };
  await cluster.write({ security });
  const plain = await cluster.preview(["--stack", stack, "--comment", "github"], {});
  await cluster.write(
    { security: { admin_token: { secure: await cluster.project.encrypt(stack, admin) } } },
    {
      process: {
        merge: {
          files: { "webhook-key": { secure: await cluster.project.encrypt(stack, key) } },
          // The value also appears as plain text.
          configFile: `/srv/${url}`,
        },
      },
    },
  );
  const sealed = await cluster.preview(["--stack", stack, "--comment", "github", "--format", "json"], {});
  const summary = await readFile(join(cluster.project.directory, "summary.md"), "utf8");
  const read = [
    plain.stdout,
    plain.stderr,
    sealed.stdout,
    sealed.stderr,
    summary,
    cluster.forge.forge.comments[0]?.text,
  ];
  for (const text of read) for (const secret of [admin, key]) assert.ok(text?.includes(secret) === false, text);
  await cluster.write({});
});

test("reports missing and unreadable stacks as such", async () => {
  await assertUnchanged(async () => {
    const unknown = await cluster.report("--stack", "nowhere");
    assert.match(only(unknown).reason, /Stack nowhere does not exist in the Pulumi backend yet/);
    const wrong = { PULUMI_CONFIG_PASSPHRASE: "wrong" };
    const { stdout } = await cluster.preview(["--stack", stack, "--format", "json"], undefined, wrong);
    assert.deepEqual(only(JSON.parse(stdout) as Preview).verdict, "failed");
    assert.match(stdout, /The passphrase is missing or incorrect/);
  });
});

test("a stack without its file keeps running, and a renamed file is a different stack", async () => {
  await cluster.commit("Keep what Pulumi has written").catch(() => undefined);
  await assertUnchanged(async () => {
    await cluster.git("mv", `stacks/Pulumi.${stack}.yaml`, "stacks/Pulumi.store.yaml");
    const { stacks } = await cluster.report("--since", "HEAD");
    await cluster.git("mv", "stacks/Pulumi.store.yaml", `stacks/Pulumi.${stack}.yaml`);
    const reasons = Object.fromEntries(stacks.map((each) => [each.stack, each.reason]));
    assert.match(reasons[stack] ?? "", /was deleted\. The stack keeps running, but is no longer managed/);
    assert.match(reasons["store"] ?? "", /Stack store does not exist in the Pulumi backend yet/);
  });
});

test("a merge request is previewed as it will be merged", async () => {
  await cluster.git("checkout", "--quiet", "-b", "labels");
  await appendFile(cluster.file, "# Ours.\n");
  await cluster.commit("Say whose it is");
  await cluster.git("checkout", "--quiet", "main");
  const text = await readFile(cluster.file, "utf8");
  await writeFile(cluster.file, text.replace("members: 3", "members: 5"));
  await cluster.commit("Grow");
  assert.equal((await cluster.up()).code, 0);
  await cluster.git("checkout", "--quiet", "labels");
  assert.match(only(await cluster.report("--stack", stack)).reason, /shop-5 and shop-4 leave/);
  await cluster.git("merge", "--quiet", "--no-edit", "main");
  assert.equal(only(await cluster.report("--stack", stack)).verdict, "nothing");
});

test("selects stacks by the changed files", async () => {
  const { directory } = cluster.project;
  await writeFile(join(directory, "README.md"), "Our clusters.\n");
  await cluster.git("add", "--force", "README.md");
  // Earlier previews of this commit have failed.
  cluster.forge.forge.statuses.length = 0;
  const { stdout } = await cluster.preview(["--since", "HEAD", "--comment", "github"], {});
  assert.match(stdout, /^Not affected by the changed files: /);
  assert.equal(cluster.forge.forge.statuses.at(-1)?.state, "success");

  const certificate = join(directory, "certificates", "shop.crt");
  await mkdir(join(directory, "certificates"));
  await writeFile(certificate, "a certificate\n");
  await appendFile(cluster.file, `# ${certificate}\n`);
  const text = await readFile(cluster.file, "utf8");
  await writeFile(cluster.file, text.replace("config:", `config:\n  shop:certificate: certificates/shop.crt`));
  await cluster.git("add", "--force", "certificates");
  await cluster.commit("Name a certificate");
  await rm(certificate);
  const { verdict, reason } = only(await cluster.report("--since", "HEAD"));
  assert.equal(verdict, "refused");
  assert.match(reason, /refers to certificates\/shop\.crt, which this change deletes/);
  await cluster.git("checkout", "--quiet", "--", "certificates");
});

test("without secrets, compares the stack files of both commits, and the job passes", async () => {
  const text = await readFile(cluster.file, "utf8");
  await writeFile(cluster.file, text.replace("metrics_port:", "log_level: debug\n      metrics_port:"));
  const summary = join(cluster.project.directory, "summary.md");
  await rm(summary, { force: true });
  const { writes } = cluster.forge.forge;
  writes.length = 0;
  const nothing = { PULUMI_BACKEND_URL: "", PULUMI_CONFIG_PASSPHRASE: "" };
  const args = ["--since", "HEAD", "--comment", "github"];
  const { code, stderr } = await cluster.preview(args, { fork: true, token: "read-token" }, nothing);
  assert.equal(code, 0, stderr);
  assert.match(
    await readFile(summary, "utf8"),
    /based on the stack files only[^]+`monitoring\.log_level` \| `"info"` \| `"debug"`/,
  );
  assert.deepEqual(writes, []);
  await writeFile(cluster.file, text);
});

test("JSON output stays clean regardless of what the program prints", async () => {
  const program = join(cluster.project.directory, "Pulumi.yaml");
  const text = await readFile(program, "utf8");
  const main = join(cluster.project.directory, "stacks", "index.ts");
  assert.match(text, /main:/);
  await writeFile(
    join(cluster.project.directory, "stacks", "loud.ts"),
    `console.log("hello");\nexport * from ${JSON.stringify(main)};\n`,
  );
  await writeFile(program, text.replace(/^main: .*$/m, "main: stacks/loud.ts"));
  assert.equal(only(await cluster.report("--stack", stack)).verdict, "nothing");
  await writeFile(program, text);
});

test("a worse verdict fails the commit status", async () => {
  const { statuses } = cluster.forge.forge;
  await appendFile(cluster.file, "# No more than a comment.\n");
  assert.ok((await cluster.comment()).split("\n").length < 8);
  assert.equal(statuses.at(-1)?.state, "success");
  await cluster.write({ members: 5, storage: { data_dir: "/srv/elsewhere" } });
  assert.match(await cluster.comment(), /pulumi up will reject this change/);
  assert.equal(statuses.at(-1)?.state, "failure");
});
