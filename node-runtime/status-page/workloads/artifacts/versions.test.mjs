import assert from "node:assert/strict";
import { test } from "node:test";
import { describeType, pullCommand } from "./versions.js";

const node = new URL("http://127.0.0.1:8080/");
const version = {
  name: "team/app",
  version: 3,
  manifest: "sha256:abc",
  media_type: "application/vnd.oci.image.manifest.v1+json",
  artifact_type: "application/vnd.example",
  file: null,
};
const file = { size: 1, media_type: "text/plain", filename: "$(date).txt" };

test("an image is pulled with docker, even if it has only one layer", () => {
  const image = { ...version, artifact_type: "application/vnd.oci.image.config.v1+json", file };
  const index = { ...version, artifact_type: null, media_type: "application/vnd.oci.image.index.v1+json" };
  assert.deepEqual([describeType(image), describeType(index)], ["image", "image index"]);
  assert.equal(pullCommand(image, node, false), "docker pull 127.0.0.1:8080/team/app@sha256:abc");
});

test("an artifact with several files is pulled with oras", () => {
  assert.equal(describeType(version), "application/vnd.example");
  assert.equal(pullCommand(version, node, false), "oras pull --plain-http 127.0.0.1:8080/team/app@sha256:abc");
  assert.equal(pullCommand(version, new URL("https://maif.test/"), false), "oras pull maif.test/team/app@sha256:abc");
});

test("a download command does not contain the file name", () => {
  assert.equal(
    pullCommand({ ...version, file }, node, false),
    "curl -f -o app 'http://127.0.0.1:8080/api/v1/artifacts/team/app?version=3'",
  );
});
