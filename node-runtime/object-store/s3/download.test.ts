import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import type { ServerResponse } from "node:http";
import { describe, test, type TestContext } from "node:test";
import { computeEtag, MockS3, type S3Request, sendError } from "../../backup/repository/testing/mock-s3.ts";

const name = "full/x.data";
const content = randomBytes(10_000);

interface Scenario {
  /** How many of the first responses are truncated. */
  readonly drops: number;
  /** Runs before each later request is handled. */
  readonly onResume?: (request: S3Request, response: ServerResponse, s3: MockS3) => void;
}

/** Each truncated response delivers 1,000 bytes. Its connection drops once the reader has received them. */
async function read(t: TestContext, { drops, onResume }: Scenario): Promise<{ bytes: Buffer; ranges: unknown[] }> {
  const s3 = await MockS3.start(t);
  s3.store(name, content);
  let unfinished: ServerResponse | undefined;
  s3.intercept = (request, response) => {
    const start = (s3.requests.length - 1) * 1_000;
    if (s3.requests.length > drops) return onResume?.(request, response, s3);
    const headers = { etag: computeEtag(content), "content-length": content.length - start };
    const range = start === 0 ? {} : { "content-range": `bytes ${start}-9999/10000` };
    unfinished = response.writeHead(start === 0 ? 200 : 206, { ...headers, ...range });
    return response.write(content.subarray(start, start + 1_000));
  };
  let bytes = Buffer.alloc(0);
  for await (const block of (await (await s3.objectStore()).get(name)) ?? []) {
    bytes = Buffer.concat([bytes, block]);
    if (bytes.length % 1_000 === 0) unfinished?.destroy();
  }
  return { bytes, ranges: s3.requests.map(({ headers }) => headers.range) };
}

describe("an interrupted download", { concurrency: true }, () => {
  test("resumes at its offset for as long as it makes progress", async (t) => {
    const ranges = [undefined, ...[1, 2, 3, 4, 5, 6].map((count) => `bytes=${count}000-`)];
    assert.deepEqual(await read(t, { drops: 6 }), { bytes: content, ranges });
  });

  test("skips the bytes that it already has if the service ignores Range", async (t) => {
    const { bytes } = await read(t, { drops: 1, onResume: ({ headers }) => delete headers.range });
    assert.deepEqual(bytes, content);
  });

  test("fails if the service returns a later range", async (t) => {
    const onResume = ({ headers }: S3Request): unknown => (headers.range = "bytes=2000-");
    await assert.rejects(read(t, { drops: 1, onResume }), { message: /wrong byte range/ });
  });

  for (const ignoresIfMatch of [false, true]) {
    test(`fails if the object was replaced (service ignores If-Match: ${ignoresIfMatch})`, async (t) => {
      const onResume: Scenario["onResume"] = ({ headers }, _response, s3) => {
        s3.store(name, randomBytes(10_000));
        if (ignoresIfMatch) delete headers["if-match"];
      };
      await assert.rejects(read(t, { drops: 1, onResume }), { message: /was replaced or deleted/ });
    });
  }

  test("gives up after four retries without progress", async (t) => {
    let retries = 0;
    const onResume: Scenario["onResume"] = (_request, response) => {
      retries += 1;
      sendError(response, 400, "Unexpected");
    };
    await assert.rejects(read(t, { drops: 1, onResume }), { code: "backup-storage-unavailable" });
    assert.equal(retries, 4);
  });
});
