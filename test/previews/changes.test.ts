/**
 * Changes to a running cluster: checks each change's comment, and that `pulumi up` then matches it. The expected comments
 * are next to this file; `node --test --test-update-snapshots test/previews/changes.test.ts` regenerates them.
 */
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, type TestContext, test } from "node:test";
import { verdictTitles, type Verdict } from "../../cli/preview/report.ts";
import { readValue, SteadyClient } from "../support/under-load.ts";
import { type UpdateOutcome, PreviewedCluster, stack } from "./running-cluster.ts";

let cluster: PreviewedCluster;

before(async () => {
  cluster = await PreviewedCluster.start();
});

after(() => cluster[Symbol.asyncDispose]());

const three = [1, 2, 3].map((number) => `${stack}-${number}`);
const none = { kept: [], restarted: [], started: [], stopped: [] };

/** Compares the comment with its snapshot, and with what the update does while a client writes. */
async function assertPrediction(
  t: TestContext,
  name: string,
  verdict: Verdict,
  expected: Partial<UpdateOutcome>,
): Promise<void> {
  const comment = await cluster.comment();
  t.assert.fileSnapshot(comment, join(import.meta.dirname, "comments", `${name}.md`), { serializers: [String] });
  assert.ok(comment.includes(`**${stack}: ${verdictTitles[verdict]}**`), comment);
  const client = new SteadyClient(name, () => cluster.addresses);
  await client.waitForWrites(10);
  const { text, ...outcome } = await cluster.up();
  await client.waitForWrites(10);
  const { acknowledged, failed } = await client.stop();
  assert.deepEqual(outcome, { code: 0, ...none, ...expected }, text);
  assert.deepEqual(failed, []);
  for (const [key, value] of acknowledged) assert.equal(await readValue(cluster.addresses.at(-1) ?? "", key), value);
}

/** The update fails, and all nodes keep running. */
const rejected = { code: 1, kept: three };

test("hot: nodes reload the log level while they run", async (t) => {
  await cluster.write({ monitoring: { log_level: "debug" } });
  await assertPrediction(t, "hot", "hot", { kept: three });
});

test("removed option: its default applies again", async (t) => {
  await cluster.write({});
  await assertPrediction(t, "removed-option", "hot", { kept: three });
});

test("nothing: a comment in the stack file", async (t) => {
  await writeFile(cluster.file, `# The shop's tasks.\n${await cluster.readFile()}`);
  await assertPrediction(t, "nothing", "nothing", { kept: three });
});

test("rolling: nodes restart one at a time, and writes continue", async (t) => {
  await cluster.write({ consensus: { snapshot_threshold: 2_000 } });
  await assertPrediction(t, "rolling", "rolls-nodes", { restarted: three });
});

test("restart: the nodes get a new runtime release", async (t) => {
  const runtime = await cluster.createRelease("99.0.0");
  await cluster.write({ consensus: { snapshot_threshold: 2_000 } }, { process: { merge: { runtime } } });
  await assertPrediction(t, "restart", "rolls-nodes", { restarted: three });
});

test("port: the API moves", async (t) => {
  cluster.moveApi();
  await cluster.write({});
  await assertPrediction(t, "port", "revokes-access", { restarted: three });
});

const reports = { name: "reports", key: "reports-0123456789abcdef", permissions: ["read"] };

test("keys: one is revoked, one is replaced, and the audit log is disabled", async (t) => {
  await cluster.write({
    security: {
      api_keys: [{ name: "billing-service", key: "billing-0123456789abcdef", permissions: ["read"] }, reports],
    },
  });
  assert.equal((await cluster.up()).code, 0);
  await cluster.write({
    security: { audit: { enabled: false }, api_keys: [{ ...reports, key: "reports-fedcba9876543210" }] },
  });
  const { code, stdout } = await cluster.preview(["--stack", stack, "--look", "--fail-on", "interrupts-writes"]);
  assert.equal(code, 1, stdout);
  assert.match(stdout, /The key `billing-service` is revoked/);
  await assertPrediction(t, "keys", "revokes-access", { kept: three });
  await cluster.write({});
  assert.equal((await cluster.up()).code, 0);
});

test("an option that the component does not record is lowered", async () => {
  await cluster.write({ tasks: { retention: { failed_tasks: "1m" } } });
  const { code, stdout } = await cluster.preview(["--stack", stack, "--fail-on", "deletes-data"]);
  await cluster.write({});
  assert.equal(code, 1, stdout);
  assert.match(stdout, /tasks\.retention\.failed_tasks is lowered/);
});

test("rename: the data belongs to the old name", async (t) => {
  await cluster.write({ name: "store" });
  await assertPrediction(t, "rename", "refused", rejected);
});

test("corrupted secret", async (t) => {
  const text = await cluster.readFile();
  await writeFile(cluster.file, text.replace("config:", "config:\n  quorumkit:note:\n    secure: v1:AAAA:AAAA"));
  await assertPrediction(t, "damaged-secret", "failed", rejected);
});

test("five errors, all reported at once", async (t) => {
  await cluster.write({
    members: 4,
    api: { port: 99_999 },
    monitoring: { log_level: "loud" },
    consensus: { election_timeout: "1" },
    storag: { data_dir: "/srv" },
  });
  await assertPrediction(t, "mistakes", "refused", rejected);
});

test("members: two more join", async (t) => {
  await cluster.write({ members: 5 });
  await assertPrediction(t, "members", "hot", { kept: three, started: [`${stack}-4`, `${stack}-5`] });
});
