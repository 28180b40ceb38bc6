import assert from "node:assert/strict";
import { test } from "node:test";
import { folderFor } from "../../../test/support/temporary.ts";
import { openRepository } from "../../backup/repository/open.ts";
import { MockS3, sendError } from "../../backup/repository/testing/mock-s3.ts";
import { folderSettings } from "../../backup/repository/testing/fixtures.ts";

const at = (second: number): Date => new Date(Date.UTC(2026, 0, 1, 0, 0, second));

function entry(kind: "Version" | "DeleteMarker", id: string, second: number, isLatest = false): string {
  const fields = `<VersionId>${id}</VersionId><ETag>${id}</ETag><IsLatest>${isLatest}</IsLatest>`;
  return `<${kind}><Key>orders/full/x</Key>${fields}<LastModified>${at(second).toISOString()}</LastModified></${kind}>`;
}

test("the view selects the version of its time, across pages and equal timestamps", async (t) => {
  const s3 = await MockS3.start(t);
  const more =
    "<IsTruncated>true</IsTruncated><NextKeyMarker>k</NextKeyMarker><NextVersionIdMarker>v3</NextVersionIdMarker>";
  const first = entry("DeleteMarker", "m2", 40, true) + entry("Version", "v4", 40) + entry("Version", "v3", 30) + more;
  const second = entry("Version", "v2", 30) + entry("DeleteMarker", "m1", 20) + entry("Version", "v1", 10);
  s3.intercept = ({ query }, response) =>
    response.end(
      `<ListVersionsResult>${query.get("version-id-marker") === "v3" ? second : first}</ListVersionsResult>`,
    );
  const seen: string[] = [];
  for (const time of [9, 10, 20, 30, 40]) {
    const view = await s3.objectStore({}, { versionsAt: at(time) });
    seen.push((await view.list("full")).map(({ tag }) => tag).join());
  }
  assert.deepEqual(seen, ["", "v1", "", "v3", ""]);
});

test("a denied version listing names the permissions, and does not hide that a location is empty", async (t) => {
  const s3 = await MockS3.start(t);
  s3.intercept = ({ query }, response) => {
    if (query.has("versions")) sendError(response, 403, "AccessDenied");
  };
  const message = /s3:ListBucketVersions and s3:GetObjectVersion/;
  await assert.rejects(s3.repository({}, { versionsAt: at(0) }), { code: "backup-permission", message });
  await assert.rejects(s3.repository({}, { create: false }), { code: "backup-not-found" });
});

test("versionsAt requires a bucket and a valid time", async (t) => {
  const directory = folderSettings(folderFor(t), { versionsAt: at(0) });
  await assert.rejects(openRepository(directory), { code: "backup-config", message: /requires a versioned S3 bucket/ });
  const s3 = await MockS3.start(t);
  await assert.rejects(s3.repository({}, { versionsAt: new Date("soon") }), { code: "backup-config" });
});
