/** Runs the code blocks of docs/maif.md and docs/maif-clients.md. Docker and Ollama have their own tests. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { mkdir, readFile, symlink, writeFile } from "node:fs/promises";
import { delimiter, join } from "node:path";
import { test, type TestContext } from "node:test";
import { parse } from "yaml";
import { ensureCosign, ensureHelm } from "../../toolchain/testing/needs.mjs";
import { createTestCa, writeCertificate } from "../support/certificates.ts";
import { run } from "../support/command.ts";
import { findCodeBlock, findCommands, readSteps } from "../support/markdown.ts";
import { freePorts } from "../support/ports.ts";
import { startRegistry } from "../support/registry.ts";
import { folderFor } from "../support/temporary.ts";
import { ensureOras, providePython } from "../support/toolchain.ts";
import { createClient, writeImageLayout, writeLayer } from "./clients.ts";
import { startSingleNode } from "./registries.ts";

const programs = { oras: await ensureOras(), helm: await ensureHelm(), cosign: await ensureCosign() };
const python = await providePython(join(import.meta.dirname, "oras-requirements.txt"));
const key = "key-of-the-ci-pipeline";
const report = "the report\n";

const documented = (part: string): string => findCommands("maif-clients", part);

/**
 * Starts a node with TLS and authentication, and returns a shell in an empty home directory. Each script begins with the first
 * block of docs/maif-clients.md, for which `pulumi` is a stand-in.
 */
async function setUp(
  t: TestContext,
  apiKey: object = { name: "ci", permissions: ["artifacts:pull", "artifacts:push"] },
) {
  const [tlsPort = 0, closedPort = 0] = await freePorts(2);
  const files = await writeCertificate(await createTestCa(), folderFor(t), "node-1", "127.0.0.1");
  const tls = { enabled: true, cert_file: files.certificate, key_file: files.key };
  await startSingleNode(t, {
    // The readiness check of the test uses the plain port.
    api: { tls, tls_port: tlsPort, plain_http: "serve" },
    security: { auth: { enabled: true }, api_keys: [{ ...apiKey, key }] },
  });

  const client = createClient(t, "bash");
  const { folder } = client;
  await mkdir(join(folder, "bin"));
  for (const [name, path] of Object.entries(programs)) await symlink(path, join(folder, "bin", name));
  await writeFile(join(folder, "report.txt"), report);
  const env = {
    PATH: [join(folder, "bin"), process.env["PATH"]].join(delimiter),
    HOME: folder,
    TMPDIR: folder,
    COSIGN_PASSWORD: "password-of-the-private-key",
    PYTHONDONTWRITEBYTECODE: "1",
    // A command that would contact another host, such as a Sigstore service, fails instead.
    HTTPS_PROXY: `http://127.0.0.1:${closedPort}`,
    NO_PROXY: "127.0.0.1,localhost",
  };
  const pulumi = `pulumi() {
    case "\${3-$1}" in
      up) ;;
      address) echo https://127.0.0.1:${tlsPort} ;;
      apiKeys) echo '${JSON.stringify({ ci: key })}' ;;
      caCertificate) cat '${files.authority}' ;;
      *) return 1 ;;
    esac
  }`;
  const shell = (commands: string, wrapper: readonly string[] = []): Promise<string> => {
    const script = [pulumi, documented("export REGISTRY="), commands].join("\n");
    return run("env", [...wrapper, "bash", "-euo", "pipefail", "-c", script], { cwd: folder, env });
  };
  const get = (path: string): Promise<string> =>
    shell(`curl -fsS --cacert ca.crt --user "ci:$KEY" "https://$REGISTRY/${path}"`);
  /** Returns the tags of each version, newest first. */
  const listVersions = async (repository: string): Promise<string[][]> => {
    const body = await get(`api/v1/artifacts/${repository}/-/versions`);
    return (JSON.parse(body) as { versions: { tags: string[] }[] }).versions.map(({ tags }) => tags);
  };
  const read = (path: string): Promise<string> => readFile(join(folder, path), "utf8");
  return { client, folder, shell, get, listVersions, read };
}

/** Returns the page's `cosign sign` or `cosign verify` command for a signature format. */
function cosignCommand(action: "sign" | "verify", option: string): string {
  const command = new RegExp(`^cosign ${action} .*`, "m").exec(documented("cosign sign"));
  return `${command?.[0] ?? assert.fail(`the page has no cosign ${action}`)} ${option}`;
}

const asTag = "--new-bundle-format=false";

test("a file that curl pushes can be pulled with curl and oras", async (t) => {
  const { shell, read } = await setUp(t);
  const open = await startSingleNode(t);
  await shell(findCommands("maif", "oras pull").replaceAll("127.0.0.1:8080", open));
  assert.deepEqual([await read("downloaded.txt"), await read("pulled/report.txt")], [report, report]);
});

test("a push-only token can push, but not delete", async (t) => {
  const { security } = parse(findCodeBlock("maif", "yaml", "api_keys:")) as { security: { api_keys: [object] } };
  const { shell, listVersions } = await setUp(t, security.api_keys[0]);
  const steps = readSteps("docs/maif.md").filter(({ heading }) => heading === "Create a push-only token");
  assert.equal(await shell(steps.map(({ commands }) => commands).join("")), steps.at(-1)?.output);
  assert.deepEqual(await listVersions("team/notes"), [["v1"]]);
});

test("podman", async (t) => {
  const { client, folder, shell, listVersions } = await setUp(t);
  await writeLayer(client);
  await writeFile(join(folder, "containers.conf"), `[network]\nnetwork_config_dir = "${folder}/networks"\n`);
  // As root, podman keeps its images, cache, login and locks in system directories.
  const isolate = `
    for directory in /var/lib /run /dev/shm; do mount --no-mtab --types tmpfs tmpfs "$directory"; done
    export STORAGE_DRIVER=vfs CONTAINERS_CONF=$PWD/containers.conf`;
  const commands = [isolate, "podman import layer.tar app:1.0", documented("podman login")];
  await shell(commands.join("\n"), ["unshare", "--mount"]);
  assert.deepEqual(await listVersions("team/app"), [["1.0"]]);
});

test("helm", async (t) => {
  const { shell, listVersions } = await setUp(t);
  await shell(documented("helm push"));
  assert.deepEqual(await listVersions("team/charts/web"), [["0.1.0"]]);
});

test("oras", async (t) => {
  const { shell, read } = await setUp(t);
  const output = await shell(documented("oras push"));
  assert.equal(await read("pulled/report.txt"), report);
  assert.ok(output.endsWith(report), output);
});

for (const { format, option, referrers, tags } of [
  { format: "a referrer", option: "", referrers: 1, tags: /^v1\n$/ },
  { format: "a tag", option: asTag, referrers: 0, tags: /^sha256-\w{64}\.sig\nv1\n$/ },
]) {
  test(`cosign stores a signature as ${format}, which is not a version`, async (t) => {
    const { shell, get, listVersions } = await setUp(t);
    // The logout makes the commands depend on cosign's login.
    await shell(`${documented("oras push")}\noras logout "$REGISTRY"`);
    await shell(documented("cosign sign").replaceAll(/^cosign (?:sign|verify) .*/gm, `$& ${option}`));

    const digest = (await shell('oras resolve --ca-file ca.crt "$REGISTRY/team/report:v1"')).trim();
    const { manifests } = JSON.parse(await get(`v2/team/report/referrers/${digest}`)) as { manifests: unknown[] };
    assert.equal(manifests.length, referrers);
    assert.match(await shell('oras repo tags --ca-file ca.crt "$REGISTRY/team/report"'), tags);
    assert.deepEqual(await listVersions("team/report"), [["v1"]]);
    assert.equal(await get("api/v1/artifacts/team/report"), report);
  });
}

test("Python", async (t) => {
  const { folder, shell, read } = await setUp(t);
  await writeFile(join(folder, "example.py"), findCodeBlock("maif-clients", "python"));
  await shell(`'${python}' example.py`);
  assert.equal(await read("pulled-by-python/report.txt"), report);
});

test("moving in keeps digests, platforms and both kinds of signatures, and can be repeated", async (t) => {
  const { client, folder, shell, get, listVersions } = await setUp(t);
  await using resources = new AsyncDisposableStack();
  // oras uses plain HTTP for this name.
  const old = (await startRegistry(resources)).replace("127.0.0.1", "localhost");
  const digest = await writeImageLayout(client);
  await shell(`
    oras cp --from-oci-layout image:v1 ${old}/team/nested/app:v1
    oras push ${old}/report:v1 report.txt
    cosign generate-key-pair
    IMAGE=${old}/team/nested/app@${digest}
    ${cosignCommand("sign", "")}
    ${cosignCommand("sign", asTag)}`);
  const variables = `OLD_REGISTRY=${old} OLD_USER=admin OLD_PASSWORD=password`;
  const moveIn = () => shell([variables, documented("$OLD_USER"), documented("oras repo ls")].join("\n"));

  await moveIn();
  await shell(`oras tag ${old}/team/nested/app:v1 v2`);
  await moveIn();

  assert.equal(existsSync(join(folder, "failed.txt")), false);
  assert.deepEqual(await listVersions("team/nested/app"), [["v1", "v2"]]);
  assert.equal(await get("api/v1/artifacts/report"), report);
  // cosign falls back to the tag if there is no referrer, so only the type in its output shows which one it verified.
  const verify = (option: string) =>
    shell(`IMAGE=$REGISTRY/team/nested/app@${digest}\n${cosignCommand("verify", option)}`);
  assert.match(await verify(""), /"type":"https:\/\/sigstore\.dev\/cosign\/sign\/v1"/);
  assert.match(await verify(asTag), /"type":"cosign container image signature"/);
  await shell(`oras cp --from-ca-file ca.crt --to-oci-layout "$REGISTRY/team/nested/app@${digest}" pulled-image`);
});
