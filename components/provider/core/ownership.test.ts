import assert from "node:assert/strict";
import { mkdtemp, readdir, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import {
  claimDirectory,
  Claims,
  isClaimed,
  ensureClaim,
  ownerFile,
  ownsDirectory,
  readOwner,
  releaseDirectory,
} from "./ownership.ts";

let home: string;
let directory: string;

beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), "quorumkit-ownership-"));
  directory = join(home, "orders");
});

afterEach(() => rm(home, { recursive: true, force: true }));

test("the last resource to claim a directory owns it", async () => {
  const first = await claimDirectory(directory, "urn:old");
  assert.equal(await ownsDirectory(directory, first), true);
  const second = await claimDirectory(directory, "urn:new");
  assert.deepEqual([await ownsDirectory(directory, first), await ownsDirectory(directory, second)], [false, true]);
  const owner = await readOwner(directory);
  assert.deepEqual([owner?.urn, owner?.token], ["urn:new", second]);
});

test("distinguishes two resources with the same URN", async () => {
  const old = await claimDirectory(directory, "urn");
  const next = await claimDirectory(directory, "urn");
  assert.deepEqual([await ownsDirectory(directory, old), await ownsDirectory(directory, next)], [false, true]);
});

test("a state without a token owns an unclaimed directory", async () => {
  assert.equal(await ownsDirectory(directory, undefined), true);
  await claimDirectory(directory, "urn");
  assert.equal(await ownsDirectory(directory, undefined), false);
});

test("a corrupted record is an error until it is deleted", async () => {
  const token = await claimDirectory(directory, "urn");
  for (const text of ["", "{}", "null", '{"token":']) {
    await writeFile(join(directory, ownerFile), text);
    await assert.rejects(ownsDirectory(directory, token), /orders\/owner\.json is corrupted.*delete the record/, text);
    await assert.rejects(ensureClaim(directory, "urn", token), /is corrupted/, text);
  }
  await rm(join(directory, ownerFile));
  assert.equal(await ownsDirectory(directory, token), true);
});

test("the record is private, and is removed when the directory is released", async () => {
  const token = await claimDirectory(directory, "urn");
  assert.equal((await stat(join(directory, ownerFile))).mode & 0o777, 0o600);
  await releaseDirectory(directory);
  assert.deepEqual(await readdir(directory), []);
  assert.equal(await ownsDirectory(directory, token), true);
  await releaseDirectory(directory);
});

test("an update keeps its own claim, and claims the directory if it has no owner or a different one", async () => {
  assert.equal(await isClaimed(directory, "urn", undefined), false);
  const first = await ensureClaim(directory, "urn", undefined);
  assert.equal(await isClaimed(directory, "urn", first), true);
  assert.equal(await ensureClaim(directory, "urn", first), first);
  await claimDirectory(directory, "urn:other");
  assert.equal(await isClaimed(directory, "urn", first), false);
  const second = await ensureClaim(directory, "urn", first);
  assert.notEqual(second, first);
  assert.equal((await readOwner(directory))?.urn, "urn");
  assert.equal(await isClaimed(directory, "urn:renamed", second), false);
});

test("the first resource to claim a key keeps it, and may claim it repeatedly", () => {
  const claims = new Claims();
  assert.equal(claims.claim("a", "urn:one"), undefined);
  assert.equal(claims.claim("a", "urn:one"), undefined);
  assert.equal(claims.claim("a", "urn:two"), "urn:one");
  assert.equal(claims.claim("b", "urn:two"), undefined);
  assert.equal(claims.getHolder("b"), "urn:two");
});
