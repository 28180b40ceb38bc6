import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { fuzz, mutatedJson } from "../../../../test/support/mutations.ts";
import { ApiProblem } from "../../../http/problem.ts";
import { imageManifestType, parseManifest } from "./manifest.ts";
import { escapeName, matchesAny, parseDigest, parseName } from "./names.ts";
import { parseContentRange, parseRange } from "./range.ts";

/** Returns the result, or the code of the problem. Any other error fails the test. */
function attempt<Result>(parse: () => Result): Result | string {
  try {
    return parse();
  } catch (error) {
    if (error instanceof ApiProblem) return error.code;
    throw error;
  }
}

const word = fc.oneof(
  fc.stringMatching(/^[a-z0-9]{1,4}((\.|_|__|-{1,3})[a-z0-9]{1,3}){0,2}$/),
  fc.constantFrom("blobs", "uploads", "manifests", "tags", "list"),
);
const name = fc.array(word, { minLength: 1, maxLength: 5 }).map((words) => words.join("/"));
const digest = fc.oneof(fc.stringMatching(/^sha256:[0-9a-f]{64}$/), fc.stringMatching(/^sha512:[0-9a-f]{128}$/));

test("a name is accepted exactly if the specification's expression matches it", () => {
  const specified = /^[a-z0-9]+((\.|_|__|-+)[a-z0-9]+)*(\/[a-z0-9]+((\.|_|__|-+)[a-z0-9]+)*)*$/;
  const noise = fc.string({ unit: fc.constantFrom("a", "0", "/", ".", "_", "-", "A", "@", ":", "\n"), maxLength: 8 });
  fc.assert(
    fc.property(fc.oneof(name, noise), (text) => {
      assert.equal(
        attempt(() => parseName(text)),
        specified.test(text) ? text : "invalid-name",
      );
    }),
  );
  assert.equal(
    attempt(() => parseName("a".repeat(256))),
    "invalid-name",
  );
});

test("every route keeps its name as one path segment, whatever the name contains", () => {
  const routes = [
    "blobs/uploads/",
    "blobs/uploads/0a-public",
    "blobs/sha256:0",
    "manifests/list",
    "tags/list",
    "referrers/sha256:0",
  ];
  const route = fc.oneof(
    fc.constantFrom(...routes).map((rest) => ["/v2/", `/${rest}`]),
    fc.constantFrom("", "/-/tags/-", "/-/uploads/1").map((rest) => ["/api/v1/artifacts/", rest]),
  );
  fc.assert(
    fc.property(name, route, fc.constantFrom("", "?from=a/blobs/b/-/c"), (text, [prefix, rest], query) => {
      assert.equal(
        escapeName(`${prefix}${text}${rest}${query}`),
        `${prefix}${encodeURIComponent(text)}${rest}${query}`,
      );
    }),
  );
  for (const url of ["/v2/", "/v2/_catalog", "/api/v1/artifacts/-/blocks/a/b", "/api/v1/kv/a/b"])
    assert.equal(escapeName(url), url);
});

test("a pattern matches one name, or with * all that start with it", () => {
  assert.deepEqual(
    ["a", "ab", "b/c/d", "b", "bc"].filter((each) => matchesAny(["a", "b/*"], each)),
    ["a", "b/c/d"],
  );
});

test("a digest is rejected if any character is changed to one that is not lowercase hex", () => {
  fc.assert(
    fc.property(digest, fc.nat(), fc.constantFrom("", "A", "/", "g", "00"), (text, position, replacement) => {
      const at = position % text.length;
      assert.equal(parseDigest(text), text);
      assert.equal(
        attempt(() => parseDigest(text.slice(0, at) + replacement + text.slice(at + 1))),
        "invalid-digest",
      );
    }),
  );
});

test("a range selects the bytes that RFC 9110 defines, or is not satisfiable", () => {
  const bound = fc.option(fc.nat(40), { nil: undefined });
  fc.assert(
    fc.property(fc.nat(30), bound, bound, (size, first, last) => {
      fc.pre(first !== undefined || last !== undefined);
      const positions = Array.from({ length: size }, (_, at) => at).filter((at) =>
        first === undefined ? at >= size - (last ?? 0) : at >= first && at <= (last ?? Infinity),
      );
      const expected =
        positions.length === 0 ? "range-not-satisfiable" : { start: positions[0], end: (positions.at(-1) ?? 0) + 1 };
      assert.deepEqual(
        attempt(() => parseRange(`bytes=${first ?? ""}-${last ?? ""}`, size)),
        expected,
      );
    }),
  );
});

test("no header yields a range outside the content", () => {
  const header = fc.stringMatching(/^(bytes[= ])?[-0-9,/*e ]{0,30}$/);
  fc.assert(
    fc.property(header, fc.nat(), (text, size) => {
      const range = attempt(() => parseRange(text, size));
      const chunk = attempt(() => parseContentRange(text));
      if (typeof range === "object") assert.ok(range.start >= 0 && range.start < range.end && range.end <= size);
      if (typeof chunk === "object")
        assert.ok(chunk.start >= 0 && chunk.start <= chunk.end && Number.isSafeInteger(chunk.end));
    }),
  );
  assert.deepEqual([parseContentRange("5-9"), parseRange("bytes=0-1,3-4", 9)], [{ start: 5, end: 10 }, undefined]);
});

const descriptor = fc.record({ mediaType: fc.constantFrom("a/b", imageManifestType), digest, size: fc.nat() });
const descriptors = fc.array(descriptor, { maxLength: 3 });
const manifest = fc.record(
  {
    config: descriptor,
    layers: descriptors,
    blobs: descriptors,
    manifests: descriptors,
    subject: descriptor,
    other: fc.jsonValue(),
  },
  { requiredKeys: ["layers"] },
);

test("every descriptor of a manifest of any type is a reference, except its subject", () => {
  fc.assert(
    fc.property(manifest, (document) => {
      const { config, layers, blobs = [], manifests = [], subject } = document;
      const parsed = parseManifest(Buffer.from(JSON.stringify(document)), "x/y; charset=utf-8");
      const expected = [...(config ? [config] : []), ...layers, ...blobs, ...manifests].map((each) => [
        each.digest,
        each.size,
      ]);
      assert.deepEqual(
        parsed.references.map((each) => [each.digest, each.size]),
        expected,
      );
      assert.deepEqual([parsed.mediaType, parsed.subject], ["x/y", subject?.digest]);
    }),
  );
});

test("a corrupted manifest is rejected as invalid, or has only valid references", () => {
  const field = fc.constantFrom(
    "config",
    "layers",
    "manifests",
    "subject",
    "mediaType",
    "annotations",
    "schemaVersion",
  );
  const corrupted = fc
    .tuple(manifest, field, fc.jsonValue())
    .map(([document, key, value]) => Buffer.from(JSON.stringify({ ...document, [key]: value })));
  fc.assert(
    fc.property(
      fc.oneof(
        corrupted,
        fc.uint8Array().map((bytes) => Buffer.from(bytes)),
      ),
      (bytes) => {
        const parsed = attempt(() => parseManifest(bytes, imageManifestType));
        if (typeof parsed === "string") assert.equal(parsed, "invalid-manifest");
        else for (const reference of parsed.references) parseDigest(reference.digest);
      },
    ),
  );
});

test("schema 1, a contradicting type and a type that is no header value are rejected", () => {
  const parse = (document: object, type?: string) =>
    attempt(() => parseManifest(Buffer.from(JSON.stringify(document)), type));
  assert.equal(parse({ schemaVersion: 1, fsLayers: [] }, "a/b"), "invalid-manifest");
  assert.equal(parse({ mediaType: "a/b", layers: [] }, "a/c"), "invalid-manifest");
  assert.equal(parse({ mediaType: "a/b\r\nx: y", layers: [] }), "invalid-manifest");
});

test("any manifest is accepted or rejected with a short error", () => {
  const layer = { mediaType: "a/b", digest: `sha256:${"0".repeat(64)}`, size: 1, urls: ["a"], annotations: { a: "b" } };
  const valid = {
    schemaVersion: 2,
    config: layer,
    layers: [layer],
    manifests: [layer],
    subject: layer,
    annotations: {},
  };
  fuzz(mutatedJson(JSON.stringify(valid)), (bytes) => parseManifest(bytes, "a/b"), ApiProblem);
});
