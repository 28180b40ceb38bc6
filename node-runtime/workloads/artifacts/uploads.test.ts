import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test, type TestContext } from "node:test";
import { startClockedNode } from "../../../test/artifacts/clocked-node.ts";
import { digestOf } from "../../../test/artifacts/support.ts";
import { Uploads } from "./uploads.ts";

/** Pauses the next request after it has read its upload's record. */
function pauseNextRequest(t: TestContext): { paused: Promise<unknown>; resume: () => void } {
  const paused = Promise.withResolvers<undefined>();
  const resumed = Promise.withResolvers<undefined>();
  const find = t.mock.method(Uploads.prototype, "find", async function (this: Uploads, name: string, id: string) {
    find.mock.restore();
    const upload = await this.find(name, id);
    paused.resolve(undefined);
    await resumed.promise;
    return upload;
  });
  return { paused: paused.promise, resume: resumed.resolve.bind(undefined, undefined) };
}

for (const rest of [randomBytes(100), Buffer.alloc(0)]) {
  test(`an abandoned request that claims the upload late does not fail a later one with ${rest.length} bytes`, async (t) => {
    const { client, skipHours } = await startClockedNode(t);
    const path = await client.startUpload("app");
    const first = randomBytes(100);
    const digest = digestOf(Buffer.concat([first, rest]));
    await client.expect(202, "PATCH", path, first);

    const earlier = pauseNextRequest(t);
    // Its body is shorter than its range, so it is rolled back like an interrupted one.
    const abandoned = client.begin("PATCH", path, randomBytes(10), { "content-range": "100-199" });
    await earlier.paused;
    skipHours(0.01);
    const later = pauseNextRequest(t);
    const completing = client.send("PUT", `${path}?digest=${digest}`, rest);
    await later.paused;
    earlier.resume();
    abandoned.open.end();
    assert.equal(await abandoned.status, 400);
    later.resume();
    assert.equal((await completing).status, 201);
    await client.pullBlob("app", digest);
  });
}
