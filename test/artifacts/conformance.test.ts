/** The conformance suite of the OCI distribution specification 1.1. */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { tryRun } from "../support/command.ts";
import { folderFor } from "../support/temporary.ts";
import { ensureConformance } from "../support/toolchain.ts";
import { keys, topologies, withAuth } from "./registries.ts";
import { startBucket } from "./support.ts";

/** The suite reports by API. It also passes if a registry lacks an API, so each one is checked. */
const categories: Readonly<Record<string, readonly string[]>> = {
  pull: [
    "Ping",
    "Blob get",
    "Blob get range",
    "Blob head",
    "Manifest get by digest",
    "Manifest get by tag",
    "Manifest head by digest",
    "Manifest head by tag",
  ],
  push: [
    "Blob push",
    "Blob post only",
    "Blob post put",
    "Blob chunked",
    "Blob streaming",
    "Blob mount",
    "Blob upload cancel",
    "Manifest put by digest",
    "Manifest put by tag",
    "Manifest put with subject",
  ],
  "content discovery": ["Tag listing", "Referrers"],
  "content management": [
    "Tag delete",
    "Tag delete atomic",
    "Manifest delete",
    "Manifest delete atomic",
    "Blob delete",
    "Blob delete atomic",
  ],
};

/** Everything that does not run, with the reason. */
const skipped: Readonly<Record<string, string>> = {
  "Blob anonymous mount": "optional; a mount without `from` would grant access to anyone who knows a digest",
  "Manifest put with tag params": "not part of version 1.1",
  "Tag Param": "not part of version 1.1",
  "Tag Param sha512": "not part of version 1.1",
  "Sparse Manifests": "optional; a manifest is rejected unless its blobs exist",
};

/** These are off by default. */
const optionalChecks = {
  OCI_API_BLOBS_UPLOAD_CANCEL: "true",
  OCI_API_BLOBS_DIGEST_HEADER: "true",
  OCI_API_MANIFESTS_DIGEST_HEADER: "true",
};

for (const { name, start, backend } of topologies.flatMap((each) =>
  ["filesystem", "s3"].map((backend) => ({ ...each, backend })),
)) {
  test(`${name}, ${backend}: the conformance suite passes in all four categories, with tokens`, async (t) => {
    const storage = backend === "s3" ? (await startBucket(t)).storage : {};
    const host = await start(t, { ...withAuth, artifacts: { ...withAuth["artifacts"], storage } });
    const challenge = (await fetch(`http://${host}/v2/`)).headers.get("www-authenticate");
    assert.equal(challenge, `Bearer realm="http://${host}/v2/token",service="maif"`);
    const registry = { OCI_REGISTRY: host, OCI_TLS: "disabled", OCI_VERSION: "1.1" };
    const env = { ...registry, ...optionalChecks, OCI_USERNAME: "anyone", OCI_PASSWORD: keys.admin };
    const cwd = folderFor(t);
    const { code, stdout, stderr } = await tryRun(await ensureConformance(), [], { cwd, env });
    assert.equal(code, 0, stderr);
    const report = await readFile(join(cwd, "results", "results.yaml"), "utf8");
    const { apis, data } = parse(report) as Record<"apis" | "data", Record<string, string>>;
    for (const [category, names] of Object.entries(categories)) {
      for (const api of names) assert.equal(apis[api], "Pass", `${category}: ${api}`);
    }
    const notPassed = Object.entries({ ...apis, ...data }).flatMap(([key, status]) => (status === "Pass" ? [] : [key]));
    assert.deepEqual(notPassed.sort(), Object.keys(skipped).sort());
    const counts = [...stdout.matchAll(/^ {2}(Pass|Skip|Disabled)\.+: +(\d+)$/gm)];
    t.diagnostic(`${name}, ${backend}: ${counts.map(([, status, count]) => `${status} ${count}`).join(", ")}`);
  });
}
