import assert from "node:assert/strict";
import { test } from "node:test";
import { resolveRelease } from "../installer/provide-tool.mjs";
import { releasedTools } from "./downloads.mjs";
import { publishedFiles } from "./published-files.mjs";

test("every tool requests the files that its project publishes", () => {
  const requested = releasedTools.map((tool) => [
    tool.name,
    [resolveRelease(tool)].flat().map(({ url, checksumsUrl }) => [url, checksumsUrl]),
  ]);
  const published = Object.entries(publishedFiles).map(([name, files]) => [
    name,
    files.map(([base, file, , checksums]) => [
      `https://${base}/${file}`,
      `https://${base}/${checksums.replace("FILE", file)}`,
    ]),
  ]);
  assert.deepEqual(Object.fromEntries(requested), Object.fromEntries(published));
});

test("names the archives of the other platforms", () => {
  const list = (platform, architecture) =>
    releasedTools.flatMap(({ release }) => release("1.2.3", platform, architecture)?.archive ?? []).sort();
  assert.deepEqual(list("darwin", "arm64"), [
    "etcd-v1.2.3-darwin-arm64.zip",
    "go-containerregistry_Darwin_arm64.tar.gz",
    "ollama-darwin.tgz",
    "pulumi-v1.2.3-darwin-arm64.tar.gz",
  ]);
  assert.deepEqual(list("win32", "x64"), [
    "etcd-v1.2.3-windows-amd64.zip",
    "go-containerregistry_Windows_x86_64.tar.gz",
    "pulumi-v1.2.3-windows-x64.zip",
  ]);
  assert.deepEqual(list("linux", "ia32"), []);
});
