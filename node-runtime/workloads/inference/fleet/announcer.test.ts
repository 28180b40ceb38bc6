import assert from "node:assert/strict";
import { test } from "node:test";
import { pino } from "pino";
import { openTestStore } from "../../../store/testing/test-store.ts";
import { backendsPrefix, createAnnouncer, parseAnnouncement } from "./announcer.ts";
import { announcedBackend, modelCopy } from "./testing/fixtures.ts";

test("stores a backend in the format of all releases, defers new expiry times, and deletes a removed backend", async (t) => {
  const store = await openTestStore(t);
  const loaded = { sizeVramBytes: 1, sizeBytes: 2, expiresAt: "first", extra: { context_length: 3 } };
  const backend = announcedBackend("a/local", {
    models: [{ ...modelCopy("m:1"), digest: "d", loaded, extra: { capabilities: [] } }],
    filter: { include: ["m*"], exclude: [] },
    streamUsage: false,
    outputLimitField: "none",
    gpu: true,
    runners: { loading: true, loadOptions: { d: "num_ctx=8" } },
  });
  const backends = [backend];
  let now = 0;
  const announcer = createAnnouncer(
    { rawStore: store, log: pino({ level: "silent" }), now: () => now },
    () => backends,
  );
  announcer.start();
  t.after(() => announcer.withdraw());
  const read = async () => {
    await announcer.flush();
    return (await store.get(backendsPrefix + backend.id))?.value;
  };
  const stored =
    '{"node_id":"a","name":"local","url":"http://127.0.0.1:11434","api":"ollama","via":"node","node_url":"http://a:8080",' +
    '"tier":1,"weight":1,"max_concurrent":4,"version":"0.9.6","healthy":true,"reason":null,"models":[{"name":"m:1",' +
    '"digest":"d","size":1000,"modified_at":"2026-01-01T00:00:00Z","details":{"family":"llama"},"loaded":{"size_vram":1,' +
    '"size":2,"expires_at":"first","extra":{"context_length":3}},"extra":{"capabilities":[]}}],' +
    '"filter":{"include":["m*"],"exclude":[]},"stream_usage":false,"output_limit_field":"none",' +
    '"gpu":true,"offers_blocks":false,' +
    '"runners":{"loading":true,"load_options":{"d":"num_ctx=8"}}}';
  assert.equal(await read(), stored);
  assert.deepEqual(parseAnnouncement(stored), { backend, leaving: false });
  loaded.expiresAt = "second";
  assert.equal(await read(), stored);
  now += 60_000;
  assert.equal(await read(), stored.replace("first", "second"));
  backends.pop();
  assert.equal(await read(), undefined);
});
