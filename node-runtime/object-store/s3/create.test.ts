import assert from "node:assert/strict";
import { test } from "node:test";
import { checkLocation } from "../../backup/repository/check.ts";
import { MockS3, sendError } from "../../backup/repository/testing/mock-s3.ts";
import { createImage, testWriter } from "../../backup/repository/testing/fixtures.ts";

const services = {
  supports: () => undefined,
  ignores: ({ headers }) => delete headers["if-none-match"],
  rejects: ({ headers }, response) => {
    if ("if-none-match" in headers) sendError(response, 501, "NotImplemented");
  },
} satisfies Record<string, MockS3["intercept"]>;

for (const [behavior, intercept] of Object.entries(services)) {
  test(`exactly one concurrent writer creates an object if the service ${behavior} If-None-Match`, async (t) => {
    const s3 = await MockS3.start(t);
    s3.intercept = intercept;
    const stores = await Promise.all([0, 1, 2].map(() => s3.objectStore()));
    const created = await Promise.all(stores.map((store, index) => store.putIfAbsent("key", Buffer.from([index]))));
    assert.equal(created.filter(Boolean).length, 1);
    assert.deepEqual([...s3.objects.keys()], ["key"]);
    assert.deepEqual(s3.objects.get("key")?.body, Buffer.from([created.indexOf(true)]));
  });

  test(`the check passes and leaves nothing if the service ${behavior} If-None-Match`, async (t) => {
    const s3 = await MockS3.start(t);
    s3.intercept = intercept;
    const { warnings, leftovers } = await checkLocation(s3.settings());
    assert.match(warnings.join("\n"), behavior === "supports" ? /^$/ : /^.*does not support conditional writes.*$/);
    assert.deepEqual([leftovers, s3.objects.size], [undefined, 0]);
    assert.ok(s3.requests.some(({ headers }) => "range" in headers && "if-match" in headers));
  });
}

test("a writer does not overwrite the key while a slow writer holds the lock", async (t) => {
  const s3 = await MockS3.start(t);
  const slow = await s3.objectStore();
  const fast = await s3.objectStore();
  const backedOff = Promise.withResolvers<undefined>();
  let second: Promise<boolean> | undefined;
  s3.intercept = async (request) => {
    services.ignores(request);
    if (request.method === "DELETE" && request.name.includes(".lock-")) backedOff.resolve(undefined);
    if (request.method !== "PUT" || request.name !== "key" || second !== undefined) return;
    second = fast.putIfAbsent("key", Buffer.from("fast"));
    await backedOff.promise;
  };
  assert.deepEqual([await slow.putIfAbsent("key", Buffer.from("slow")), await second], [true, false]);
  assert.equal(s3.objects.get("key")?.body.toString(), "slow");
});

test("the lock of a crashed writer blocks others until it expires", async (t) => {
  const s3 = await MockS3.start(t);
  s3.intercept = services.rejects;
  t.mock.method(Math, "random", () => 0);
  const store = await s3.objectStore();
  s3.store("key.lock-crashed", Buffer.from("lock"));
  await assert.rejects(store.putIfAbsent("key", Buffer.from("x")), {
    message: /^cannot lock key .* after 10 minutes$/,
  });
  s3.store("key.lock-crashed", Buffer.from("lock"), new Date(Date.now() - 11 * 60_000));
  assert.equal(await store.putIfAbsent("key", Buffer.from("x")), true);
});

test("encrypted backups work without conditional writes", async (t) => {
  const s3 = await MockS3.start(t);
  s3.intercept = services.rejects;
  const writer = await s3.repository({ encryption: true });
  const full = await writer.writeFull(createImage(new Map([["kv/a", "one"]]), 1, new Date()), testWriter);
  const reader = await s3.repository({ encryption: true }, { create: false });
  assert.deepEqual(await reader.list(), { backups: [full], problems: [] });
});
