import assert from "node:assert/strict";
import { readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { folderFor } from "../../../test/support/temporary.ts";
import { BackupError } from "../errors.ts";
import { removeSpooled, spooled } from "./spool.ts";

const words = ["one", "two", "three", "four"];

test("reads the source to the end before the upload starts, as far as disk space allows", async (t) => {
  const directory = folderFor(t);
  for (const [fitting, readAtFirst] of [
    [4, 4],
    [2, 3],
  ] as const) {
    let read = 0;
    const source = async function* () {
      for (const word of words) {
        read += 1;
        yield await Promise.resolve(Buffer.from(word));
      }
    };
    let blocks = 0;
    const take = () => {
      blocks += 1;
      if (blocks > fitting) throw new BackupError("backup-storage-full", "there is no room");
      return Promise.resolve();
    };
    const readAt: number[] = [];
    let text = "";
    for await (const block of spooled(source(), directory, { take })) {
      readAt.push(read);
      text += Buffer.from(block).toString();
    }
    assert.deepEqual([text, readAt[0]], [words.join(""), readAtFirst]);
    assert.deepEqual(await readdir(directory), []);
  }
});

test("leaves no files after an abandoned upload or a killed node", async (t) => {
  const directory = folderFor(t);
  const source = async function* () {
    yield await Promise.resolve(Buffer.from("one"));
  };
  const content = spooled(source(), directory, { take: () => Promise.resolve() });
  await content.next();
  await content.return(undefined);
  assert.deepEqual(await readdir(directory), []);
  await writeFile(join(directory, "backup-on-its-way-1"), "");
  await writeFile(join(directory, "store"), "");
  await removeSpooled(directory);
  assert.deepEqual(await readdir(directory), ["store"]);
});
