import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { ConfigError } from "./problems.ts";
import { createTestDirectory } from "../cluster/formation/testing/forming-node.ts";
import { readJoinToken } from "./credentials.ts";

const token = "a-join-token-of-tests-0123456789abcdef";

test("reads the join token from the config or from its file", async (t) => {
  const file = join(await createTestDirectory(t), "token");
  await writeFile(file, `  ${token}\n`, { mode: 0o600 });
  assert.equal(await readJoinToken({ joinToken: token }), token);
  assert.equal(await readJoinToken({ joinTokenFile: file }), token);
  assert.equal(await readJoinToken({}), undefined);
});

test("rejects a file without a token, naming the file and the fix but not the content", async (t) => {
  const file = join(await createTestDirectory(t), "token");
  for (const text of ["", "too-short", `${token} ${token}`, "x".repeat(513)]) {
    await writeFile(file, text);
    await assert.rejects(readJoinToken({ joinTokenFile: file }), (error) => {
      assert.ok(error instanceof ConfigError);
      assert.match(error.message, /cluster\.join_token_file: .*32 to 512 printable/);
      assert.ok(error.message.includes(file));
      assert.ok(text === "" || !error.message.includes(text));
      return true;
    });
  }
  await assert.rejects(readJoinToken({ joinTokenFile: `${file}.missing` }), /no such file/);
});
