/** oras pushes and pulls artifacts and their referrers. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { assertFileDigest, type Client, createOras, writeRandomFile } from "./clients.ts";
import { keys, startSingleNode, topologies, withAuth } from "./registries.ts";

const signatureType = "application/vnd.example.signature";

/** Returns the digest of the new referrer. */
async function attach(oras: Client, subject: string, ...args: string[]): Promise<string> {
  const output = await oras.run("attach", "--artifact-type", signatureType, "--format", "json", subject, ...args);
  return (JSON.parse(output) as { digest: string }).digest;
}

/** Lists referrers through the referrers API. By default, oras would fall back to a list that clients maintain. */
async function discover(oras: Client, subject: string, type = signatureType): Promise<string[]> {
  const options = ["--distribution-spec", "v1.1-referrers-api", "--artifact-type", type, "--format", "json"];
  const { manifests } = JSON.parse(await oras.run("discover", ...options, subject)) as {
    manifests: { digest: string }[] | null;
  };
  return (manifests ?? []).map(({ digest }) => digest).sort();
}

for (const { name, start } of topologies) {
  test(name, async (t) => {
    const host = await start(t, withAuth);
    const oras = await createOras(t);
    await oras.run("login", "--username", "anyone", "--password", keys.admin, host);

    await t.test("push, attach, discover and pull", async () => {
      const subject = `${host}/team/model:v1`;
      const weights = await writeRandomFile(oras, "weights", 9 * 2 ** 20);
      const signature = await writeRandomFile(oras, "signature", 100);
      await oras.run("push", subject, "weights");
      const referrer = await attach(oras, subject, "signature");
      assert.deepEqual(await discover(oras, subject), [referrer]);
      assert.deepEqual(await discover(oras, subject, "application/vnd.example.other"), []);
      await oras.run("pull", "--output", "pulled", subject);
      await oras.run("pull", "--output", "pulled", `${host}/team/model@${referrer}`);
      await assertFileDigest(oras, "pulled/weights", weights);
      await assertFileDigest(oras, "pulled/signature", signature);
    });

    await t.test("50 concurrent attachments to one image are all listed", async () => {
      const subject = `${host}/team/signed:v1`;
      await oras.run("push", subject);
      const referrers = await Promise.all(
        Array.from({ length: 50 }, (_, index) => attach(oras, subject, "--annotation", `signer=${index}`)),
      );
      assert.deepEqual(await discover(oras, subject), referrers.sort());
    });
  });
}

test("API keys, repository limits and anonymous pulls", async (t) => {
  const host = await startSingleNode(t, withAuth);
  const admin = await createOras(t);
  const team = await createOras(t);
  const anonymous = await createOras(t);
  const login = (oras: Client, key: string): Promise<string> => oras.run("login", "-u", "anyone", "-p", key, host);
  await assert.rejects(login(anonymous, "not-a-key-of-this-cluster"), /unauthorized/);
  await login(admin, keys.admin);
  await login(team, keys.team);
  const digest = await writeRandomFile(admin, "file", 100);
  for (const name of ["library/app", "other/app"]) await admin.run("push", `${host}/${name}:v1`, "file");

  await team.run("push", `${host}/team/app:v1`);
  await assert.rejects(team.run("push", `${host}/other/app:v2`), /403|denied/);
  await assert.rejects(team.run("pull", `${host}/other/app:v1`), /403|denied/);
  await assert.rejects(team.run("push", `${host}/library/app:v2`), /403|denied/);

  for (const oras of [anonymous, team]) {
    await oras.run("pull", `${host}/library/app:v1`);
    await assertFileDigest(oras, "file", digest);
  }
  await assert.rejects(anonymous.run("pull", `${host}/other/app:v1`), /log in with an API key/);
  await assert.rejects(anonymous.run("push", `${host}/library/app:v2`), /log in with an API key/);
});
