/** Tests the SDK against services that reject or require checksums. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import { openS3Store } from "./s3-store.ts";
import { singleChunk } from "../../backup/repository/content.ts";
import type { ObjectStore } from "../object-store.ts";
import { backupStoreOwner } from "../../backup/repository/location.ts";

/** A service that accepts an object, or responds with a status, a code and a message. */
async function bucketAt(
  t: TestContext,
  reject: (headers: IncomingHttpHeaders) => [number, string, string] | undefined,
  checksums?: boolean,
): Promise<ObjectStore> {
  const server = createServer((request, response) => {
    const [status, code, message] = reject(request.headers) ?? [200, "", ""];
    request.resume().on("end", () => {
      response.writeHead(status, { "content-type": "application/xml" });
      response.end(status === 200 ? "" : `<Error><Code>${code}</Code><Message>${message}</Message></Error>`);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const keys = { accessKeyId: "somebody", secretAccessKey: "secret" };
  const store = openS3Store(backupStoreOwner, { bucket: "backups", endpoint, checksums, ...keys }, "orders");
  t.after(async () => {
    await store.close();
    server.close();
  });
  return store;
}

const checksum = "x-amz-checksum-crc32";
const write = (store: ObjectStore): Promise<void> => store.put("full/x.data", singleChunk(Buffer.from("content")));

test("writes without checksums to a service that rejects them", async (t) => {
  const reject = (headers: IncomingHttpHeaders): [number, string, string] | undefined =>
    checksum in headers ? [501, "NotImplemented", "A header implies functionality that is not there"] : undefined;
  await write(await bucketAt(t, reject));
  await write(await bucketAt(t, reject, false));
  await assert.rejects(write(await bucketAt(t, reject, true)), {
    code: "backup-config",
    message: /does not support CRC32 checksums: set backup\.storage\.checksums to false/,
  });
});

test("sends checksums to a service that requires them if the option is set", async (t) => {
  const reject = (headers: IncomingHttpHeaders): [number, string, string] | undefined =>
    checksum in headers ? undefined : [400, "InvalidRequest", "x-amz-checksum- header is required"];
  await write(await bucketAt(t, reject, true));
  await assert.rejects(write(await bucketAt(t, reject)), {
    code: "backup-config",
    message: /requires CRC32 checksums: set backup\.storage\.checksums to true/,
  });
});
