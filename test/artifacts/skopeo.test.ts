/** skopeo copies a multi-platform image. It verifies the digest of everything that it reads. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { assertFileDigest, type Client, createClient, writeImageLayout } from "./clients.ts";
import { keys, topologies, withAuth } from "./registries.ts";

const plainHttp = ["--src-tls-verify=false", "--dest-tls-verify=false"];

function copy(skopeo: Client, from: string, to: string): Promise<string> {
  return skopeo.run("--insecure-policy", "copy", "--all", "--preserve-digests", ...plainHttp, from, to);
}

async function login(t: TestContext, host: string, key: string): Promise<Client> {
  const skopeo = createClient(t, "skopeo");
  await skopeo.run("login", "--tls-verify=false", "--username", "anyone", "--password", key, host);
  return skopeo;
}

for (const { name, start } of topologies) {
  test(name, async (t) => {
    const host = await start(t, withAuth);
    const image = (repository: string): string => `docker://${host}/${repository}:v1`;
    const admin = await login(t, host, keys.admin);
    const digest = await writeImageLayout(admin);
    const pull = async (skopeo: Client, repository: string): Promise<void> => {
      await copy(skopeo, image(repository), "dir:pulled");
      await assertFileDigest(skopeo, "pulled/manifest.json", digest);
    };

    await t.test("copies into the registry, between repositories and out of it", async () => {
      await copy(admin, "oci:image:v1", image("other/app"));
      await copy(admin, image("other/app"), image("library/app"));
      await pull(admin, "library/app");
    });

    await t.test("a wrong key cannot log in, and a limited key works only for its repositories", async () => {
      await assert.rejects(login(t, host, "not-a-key-of-this-cluster"), /invalid username\/password/);
      const team = await login(t, host, keys.team);
      await copy(team, image("library/app"), image("team/app"));
      await pull(team, "team/app");
      await assert.rejects(pull(team, "other/app"), /denied/);
      await assert.rejects(copy(team, image("team/app"), image("other/copy")), /denied|403/);
    });

    await t.test("only public repositories can be pulled anonymously", async () => {
      const anonymous = createClient(t, "skopeo");
      await pull(anonymous, "library/app");
      await assert.rejects(pull(anonymous, "other/app"), /unauthorized/);
    });
  });
}
