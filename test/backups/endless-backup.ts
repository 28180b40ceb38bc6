/** Starts a large backup that hangs until the process is killed. Takes the repository settings as JSON. */
import { randomBytes } from "node:crypto";
import { openRepository } from "../../node-runtime/backup/repository/open.ts";
import type { RepositorySettings } from "../../node-runtime/backup/repository/location.ts";
import { testWriter } from "../../node-runtime/backup/repository/testing/fixtures.ts";

const repository = await openRepository(JSON.parse(process.argv[2] ?? "") as RepositorySettings);
// Keeps the process alive.
setInterval(() => undefined, 60_000);
await repository.writeFull(
  {
    revision: 10,
    at: new Date(),
    async *entries() {
      for (let index = 10; index < 30; index += 1) {
        yield [{ key: `kv/${index}`, value: randomBytes(1024 * 1024).toString("base64") }];
      }
      await new Promise(() => undefined);
    },
  },
  testWriter,
);
