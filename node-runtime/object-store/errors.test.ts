import assert from "node:assert/strict";
import { test } from "node:test";
import { bucketError } from "./s3/errors.ts";
import { filesystemError } from "./filesystem-store.ts";
import { backupStoreOwner } from "../backup/repository/location.ts";
import { BackupError } from "../backup/errors.ts";

const store = { owner: backupStoreOwner, description: "s3://backups/orders" };

/** An error as the AWS SDK throws it. */
function sdkError(name: string, status: number, message = name): Error {
  return Object.assign(new Error(message), { name, $metadata: { httpStatusCode: status } });
}

function failure(code: string): Error {
  return Object.assign(new Error(`${code}: something`), { code });
}

test("translates file system errors into messages with advice", () => {
  const cases = [
    ["ENOSPC", "backup-storage-full", /is full: free disk space/],
    ["EDQUOT", "backup-storage-full", /is over its quota: raise it/],
    ["EACCES", "backup-permission", /change its owner to the user that the node runs as/],
    ["EPERM", "backup-permission", /change its owner to the user that the node runs as/],
    ["EROFS", "backup-permission", /is read-only: mount it writable/],
    ["ENOTDIR", "backup-config", /is not a directory: set a different backup\.storage\.path/],
    ["EIO", "backup-storage-unavailable", /failed \(EIO\): check that it is mounted/],
    ["ESTALE", "backup-storage-unavailable", /check that it is mounted/],
  ] as const;
  for (const [code, expected, sentence] of cases) {
    const error = filesystemError(backupStoreOwner, "/mnt/backups", "writing full/x.data", failure(code));
    assert.ok(error instanceof BackupError);
    assert.equal(error.code, expected);
    assert.match(error.message, sentence);
    assert.match(
      error.message,
      new RegExp(`^the backup directory /mnt/backups .* \\(writing full/x\\.data: ${code}\\)$`),
    );
  }
});

test("translates S3 errors into messages with advice", () => {
  const cases = [
    [sdkError("NoSuchBucket", 404), "backup-config", /does not exist: create it/],
    [sdkError("InvalidAccessKeyId", 403), "backup-permission", /check backup\.storage\.access_key_id/],
    [sdkError("SignatureDoesNotMatch", 403), "backup-permission", /check backup\.storage\.access_key_id/],
    [sdkError("AccessDenied", 403), "backup-permission", /grant them s3:ListBucket/],
    [sdkError("UnknownError", 403), "backup-permission", /grant them s3:ListBucket/],
    [sdkError("QuotaExceeded", 403), "backup-storage-full", /is full: raise its quota/],
    [sdkError("XMinioStorageFull", 507), "backup-storage-full", /is full/],
    [sdkError("UnknownError", 507), "backup-storage-full", /is full/],
    [sdkError("InternalError", 500, "write: no space left on device"), "backup-storage-full", /is full/],
    [sdkError("InternalError", 500), "backup-storage-unavailable", /failed \(InternalError/],
    [sdkError("PermanentRedirect", 301), "backup-config", /set backup\.storage\.region/],
    [sdkError("RequestTimeTooSkewed", 403), "backup-config", /correct this host's clock/],
    [sdkError("CredentialsProviderError", 0), "backup-config", /set backup\.storage\.access_key_id/],
    [sdkError("TimeoutError", 0), "backup-storage-unavailable", /did not respond in time/],
    [failure("ECONNREFUSED"), "backup-storage-unavailable", /is unreachable: check backup\.storage\.endpoint/],
    [failure("ENOTFOUND"), "backup-storage-unavailable", /is unreachable/],
  ] as const;
  for (const [cause, expected, sentence] of cases) {
    const error = bucketError(store, "writing full/x.data", cause);
    assert.ok(error instanceof BackupError);
    assert.equal(error.code, expected, cause.name);
    assert.match(error.message, sentence);
    assert.match(error.message, /^the bucket of s3:\/\/backups\/orders .* \(writing full\/x\.data/);
  }
});

test("names the option if a service rejects or requires checksums", () => {
  const cases = [
    [sdkError("NotImplemented", 501, "A header is not implemented"), true, /set backup\.storage\.checksums to false/],
    [sdkError("InvalidArgument", 400, "Unsupported header 'x-amz-checksum-crc32'"), true, /checksums to false/],
    [
      sdkError("InvalidRequest", 400, "Missing header: x-amz-checksum-*"),
      false,
      /set backup\.storage\.checksums to true/,
    ],
    [sdkError("NotImplemented", 501, "A header is not implemented"), false, /failed \(NotImplemented/],
    [sdkError("BadDigest", 400, "The CRC32 checksum did not match"), true, /failed \(BadDigest/],
  ] as const;
  for (const [cause, sent, sentence] of cases) {
    assert.match(bucketError(store, "writing full/x.data", cause, sent).message, sentence);
  }
});

test("names the missing permission if access is denied", () => {
  const denied = sdkError("AccessDenied", 403);
  const permissionFor = (action: string): string | undefined =>
    /needs (.*): AccessDenied\)$/.exec(bucketError(store, action, denied).message)?.[1];
  assert.equal(permissionFor("reading key"), "s3:GetObject");
  assert.equal(permissionFor("removing full/x.data"), "s3:DeleteObject");
  assert.equal(permissionFor("aborting uploads to full"), "s3:ListBucketMultipartUploads and s3:AbortMultipartUpload");
});
