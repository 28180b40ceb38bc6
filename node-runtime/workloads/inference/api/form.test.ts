import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { parseBody, ReceivedBody } from "./body.ts";
import { parseForm } from "./form.ts";

async function parse(...entries: [string, string | File][]) {
  const form = new FormData();
  for (const [name, value] of entries) form.append(name, value);
  const encoded = new Response(form);
  return parseForm(Buffer.from(await encoded.arrayBuffer()), encoded.headers.get("content-type") ?? "");
}

test("large and small parts reach the model server unchanged", async () => {
  const files = [10, 100_000, 5_000].map((size) => Buffer.concat([Buffer.from("\r\n\r\n--"), randomBytes(size)]));
  const prompt = "é".repeat(9_000);
  const images = files.map((bytes): [string, File] => ["image", new File([bytes], "a.png")]);
  const { fields, encode, contentType } = await parse(["model", "a"], ["prompt", prompt], ...images);
  assert.deepEqual(fields, { model: "a", prompt });
  // oxlint-disable-next-line typescript/no-deprecated
  const sent = await new Response(Buffer.concat(encode("b")), { headers: { "content-type": contentType } }).formData();
  assert.deepEqual([sent.getAll("model"), sent.get("prompt")], [["b"], prompt]);
  const received = (sent.getAll("image") as File[]).map(async (file) => Buffer.from(await file.arrayBuffer()));
  assert.deepEqual(await Promise.all(received), files);
});

test("rejects too many parts or objects before it parses them", async (t) => {
  await assert.rejects(parse(...Array.from({ length: 201 }, (): [string, string] => ["a", ""])), /more than 200 parts/);
  const parses = t.mock.method(JSON, "parse").mock;
  const body = new ReceivedBody(Buffer.from(`{"messages":[${"{},".repeat(200_000)}{}]}`));
  assert.throws(() => parseBody(body), /more than 200000 strings, arrays and objects/);
  assert.equal(parses.callCount(), 0);
});
