import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { folderFor } from "../../../test/support/temporary.ts";
import { openRepository } from "./open.ts";
import { readIdentity } from "./password.ts";
import type { Identity } from "./location.ts";
import { allEntries, folderSettings, createImage, testWriter } from "./testing/fixtures.ts";

/** Generates a key pair and writes it to a file in the format of age-keygen. */
async function createKeyPair(t: TestContext): Promise<{ recipient: string; identity: Identity }> {
  const key = await generateX25519Identity();
  const recipient = await identityToRecipient(key);
  const file = join(folderFor(t), "key.txt");
  await writeFile(file, `# created: 2026-11-21T12:00:00Z\n# public key: ${recipient}\n${key}\n`);
  return { recipient, identity: await readIdentity(file) };
}

const at = new Date("2026-11-21T12:00:00Z");

test("a recovery key opens the backups without the password while the config lists its recipient", async (t) => {
  const path = folderFor(t);
  const safe = await createKeyPair(t);
  const other = await createKeyPair(t);
  const settingsFor = (recipient: string) => folderSettings(path, { storage: { recoveryRecipients: [recipient] } });
  const openWith = (identity: Identity) =>
    openRepository({ ...folderSettings(path), password: undefined, identity, create: false });

  const repository = await openRepository(settingsFor(safe.recipient));
  const { id } = await repository.writeFull(createImage(new Map([["kv/a", "one"]]), 10, at), testWriter);
  const opened = await openWith(safe.identity);
  const state = await opened.open(await opened.find({ backupId: id }));
  assert.deepEqual(await allEntries(state.entries()), [{ key: "kv/a", value: "one" }]);

  const mark = `age1…${safe.recipient.slice(-12)}`;
  await assert.rejects(openWith(other.identity), {
    code: "backup-wrong-key",
    message: `no private key in ${other.identity.file} decrypts the backups in ${join(path, "orders")}: use their password or the private key of ${mark} (--identity)`,
  });
  await assert.rejects(openRepository({ ...folderSettings(path), password: "forgotten", create: false }), {
    code: "backup-wrong-key",
    message: new RegExp(
      `^the password does not decrypt .*; the private key of ${mark} \\(--identity\\) also decrypts them$`,
    ),
  });

  await openRepository(settingsFor(other.recipient));
  assert.deepEqual((await (await openWith(other.identity)).list()).problems, []);
  await assert.rejects(openWith(safe.identity), { code: "backup-wrong-key" });
});

test("rejects an identity file without a private key", async (t) => {
  const file = join(folderFor(t), "key.txt");
  await assert.rejects(readIdentity(file), { code: "backup-config", message: /can't be read \(ENOENT\)/ });
  await writeFile(file, "age-encryption.org/v1\n");
  await assert.rejects(readIdentity(file), { code: "backup-config", message: /contains no age private key/ });
});
