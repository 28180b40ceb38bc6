/**
 * Corrupts a member's files while it is down. The node must report the corruption and serve none of the data. The operator
 * then replaces the member, which gets its data from the others.
 */
import { open, readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { until } from "../support/until.ts";
import { requestJson } from "../support/json-request.ts";
import { anyMember, type Fault } from "./faults.ts";
import type { Cluster } from "./cluster.ts";
import { credentials, type Member } from "./configs.ts";
import type { Random } from "../support/random.ts";

function corruptionFault(name: string, corrupt: (member: Member, random: Random) => Promise<string>): Fault {
  return {
    name,
    seconds: 0,
    inject: async (cluster, random) => {
      const victim = await anyMember(cluster, random);
      await cluster.kill(victim);
      const description = await corrupt(victim, random);
      await cluster.launch(victim);
      cluster.notes.push(
        `${description}; ${victim.id} says: ${await waitForCorruptionReport(cluster, victim, description)}`,
      );
      await cluster.replace(victim);
      await cluster.waitUntilReady([victim]);
      return () => Promise.resolve();
    },
  };
}

/** Corrupts both meta pages, since one would be enough to open the database. */
export const corruptedDatabase = corruptionFault("damaged data file", async (member, random) => {
  const file = databasePath(member);
  const flipped =
    (await flip(file, random, 8, [metaOffset, metaOffset + metaSize])) +
    (await flip(file, random, 8, [pageSize + metaOffset, pageSize + metaOffset + metaSize]));
  return `${flipped} bytes of the heads of the database flipped`;
});

/** bbolt's first two pages each hold a meta record after the page header. */
const pageSize = 4096;
const metaOffset = 16;
const metaSize = 64;

/** Changes records so that they remain readable. Only a comparison with other members can detect this. */
export const alteredRecords = corruptionFault("changed records in the data file", async (member, random) => {
  const file = await open(databasePath(member), "r+");
  try {
    const image = await file.readFile();
    let changed = 0;
    for (let at = image.indexOf(keyPrefix); at >= 0; at = image.indexOf(keyPrefix, at + 1)) {
      const digit = at + keyPrefix.length + random.below(6);
      await file.write(String(random.below(10)), digit);
      changed += 1;
    }
    if (changed === 0) throw new Error(`${member.id} has no records of the run in its database`);
    return `${changed} records of the database changed`;
  } finally {
    await file.close();
  }
});

/** The run's keys are this prefix followed by six digits. */
const keyPrefix = "faults/";

/** Corrupts the middle of the newest WAL segment. */
export const corruptedWal = corruptionFault("damaged log", async (member, random) => {
  const directory = join(member.dataDirectory, "etcd", "member", "wal");
  const newest = (await readdir(directory))
    .filter((name) => name.endsWith(".wal"))
    .sort()
    .at(-1);
  if (newest === undefined) throw new Error(`${directory} has no log`);
  const path = join(directory, newest);
  // etcd preallocates the segment.
  const used = (await readFile(path)).findLastIndex((byte) => byte !== 0) + 1;
  const flipped = await flip(path, random, 16, [Math.floor(used * 0.3), Math.floor(used * 0.7)]);
  return `${flipped} bytes of ${newest} flipped`;
});

function databasePath(member: Member): string {
  return join(member.dataDirectory, "etcd", "member", "snap", "db");
}

/**
 * Flips random bytes in a range.
 * @returns how many
 */
async function flip(path: string, random: Random, count: number, [from, to]: [number, number]): Promise<number> {
  const file = await open(path, "r+");
  try {
    for (let done = 0; done < count; done += 1) {
      const byte = Buffer.alloc(1);
      const at = from + random.below(to - from);
      await file.read(byte, 0, 1, at);
      byte.writeUInt8(byte.readUInt8() ^ (1 + random.below(255)));
      await file.write(byte, 0, 1, at);
    }
    await file.sync();
  } finally {
    await file.close();
  }
  return count;
}

/** Waits until the member reports the corruption, in its readiness or on exit. It must not become ready. */
function waitForCorruptionReport(cluster: Cluster, member: Member, description: string): Promise<string> {
  return until(`${member.id} names the damage (${description})`, 180_000, async () => {
    const errors = await readFile(`${member.logFile}.errors`, "utf8");
    const last = errors.trim().split("\n").at(-1) ?? "";
    if ((await cluster.processes(member, "node")).length === 0) {
      if (/etcd-data-damaged|corrupted/.test(last)) return last;
      throw new Error(`it ended: ${last}`);
    }
    const { status, body } = await requestJson(`${member.url}/api/v1/ready`, { headers: credentials });
    const { reasons } = body as { reasons: string[] };
    if (status === 200) throw new Error("it is ready");
    return reasons.find((reason) => /etcd-data-damaged|corrupted/.test(reason));
  });
}
