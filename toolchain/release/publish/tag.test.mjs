import assert from "node:assert/strict";
import { test } from "node:test";
import { temporaryFolder } from "../../testing/temporary.mjs";
import { checkTag, getRegistry } from "./tag.mjs";

test("the tag must name the version of the package and of every workspace", (context) => {
  const createRepository = (/** @type {string} */ version) =>
    temporaryFolder(context, {
      "package.json": JSON.stringify({ version: "1.2.3", workspaces: ["cli"] }),
      "cli/package.json": JSON.stringify({ version }),
    });
  const root = createRepository("1.2.3");
  checkTag(root, "v1.2.3");
  for (const tag of ["1.2.3", "v1.2.4", "v1.2.3-rc.1", ""]) {
    assert.throws(() => checkTag(root, tag), /package\.json has version 1\.2\.3, which requires the tag v1\.2\.3/);
  }
  assert.throws(() => checkTag(createRepository("1.2.2"), "v1.2.3"), /failed: cli.package\.json has version 1\.2\.2/);
});

test("the registry belongs to the repository's GitHub instance, and its prefix is in lower case", () => {
  assert.equal(getRegistry("https://github.com", "Acme/Kit"), "ghcr.io/acme/kit");
  assert.equal(getRegistry("https://git.example.com", "acme/kit"), "containers.git.example.com/acme/kit");
});
