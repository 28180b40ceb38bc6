/** A standby's end of the replication stream. */
import type { Logger } from "pino";
import type { Store } from "../store/store.ts";
import { CallError } from "./calls.ts";
import { copiedPrefixes, isEmpty, pagesBetween } from "./copied.ts";
import { Copy } from "./copy.ts";
import { type Divergence, findDivergence } from "./divergence.ts";
import type { Change, Line, Position } from "./forms.ts";
import { countSetAside, setAside, type UnreplicatedWrite } from "./set-aside.ts";
import type { HeldState } from "./state.ts";

type Head = Extract<Line, { type: "head" }>;
type Entries = Extract<Line, { type: "entries" }>;

/** Handles the lines of an image until it is complete. */
interface Image {
  entries(line: Entries): Promise<void>;
  changes(changes: readonly Change[]): Promise<void>;
  whole(): Promise<void>;
}

interface Following {
  store: Store;
  state: HeldState;
  /** Opens the stream at a position and yields its lines in batches. */
  open: (position: Position | null) => AsyncIterable<readonly Line[]>;
  log: Pick<Logger, "info" | "warn">;
}

/** Replicates until the stream ends. @throws StateChangedError, StoreError, CallError */
export async function follow({ store, state, open, log }: Following): Promise<void> {
  const copy = await Copy.take(store, state);
  let forks = state.forks;
  let image: Image | undefined;
  let interruption: string | undefined;
  for await (const lines of open(copy.state.position)) {
    const pages: (readonly Change[])[] = [];
    let position: Position | undefined;
    for (const line of lines) {
      if (line.type === "error") interruption = line.error;
      else if (line.type === "head") {
        ({ forks } = line);
        if (line.image) image = await beginImage(store, copy, line, log);
      } else if (line.type === "entries") await image?.entries(line);
      else if (line.position === null) await image?.changes(line.changes);
      else {
        ({ position } = line);
        pages.push(line.changes);
      }
    }
    if (position === undefined) continue;
    await image?.whole();
    await copy.commit(pages.flat(), { position, forks, seeding: false });
    if (image !== undefined) log.info({ epoch: position.epoch }, "this region has a whole copy of the primary");
    image = undefined;
  }
  // Thrown last, so that the changes before it are committed.
  if (interruption !== undefined) throw new CallError(interruption);
}

async function beginImage(store: Store, copy: Copy, head: Head, log: Following["log"]): Promise<Image> {
  const { position, seeding } = copy.state;
  if (position === null && (seeding || (await isEmpty(store)))) return seed(copy);
  const divergence = await findDivergence(store, copy.state, head);
  return {
    entries: async (line) => {
      const { changes, lost } = await differences(store, line, divergence);
      await setAside(copy, position?.epoch ?? 0, lost);
      await copy.stage(changes);
    },
    changes: (changes) => copy.stage(changes),
    whole: async () => {
      const count = divergence === undefined ? 0 : await countSetAside(store, copy);
      if (count > 0)
        log.warn({ count }, "writes that the primary never got are set aside: quorumkit regions set-aside");
    },
  };
}

/** There is no consistent state to preserve, so nothing is staged and the initial sync needs no extra disk space. */
async function seed(copy: Copy): Promise<Image> {
  await copy.change(
    { seeding: true },
    copiedPrefixes.map((prefix) => ({ operation: "deleteRange", prefix })),
  );
  return {
    entries: ({ entries }) => copy.write(entries.map(([key, value]) => [key, value])),
    changes: (changes) => copy.write(changes),
    whole: () => Promise.resolve(),
  };
}

/** Returns the changes that bring a key range in line with the primary, and the local writes that they undo. */
async function differences(store: Store, { start, end, entries }: Entries, divergence: Divergence | undefined) {
  const theirs = new Map(entries.map(([key, value, inherited]) => [key, { value, inherited }]));
  const changes: Change[] = [];
  const lost: UnreplicatedWrite[] = [];
  for await (const page of pagesBetween(store, start, end)) {
    for (const { key, value, modRevision } of page.entries) {
      const { value: wanted = null, inherited = false } = theirs.get(key) ?? {};
      theirs.delete(key);
      if (wanted === value) continue;
      changes.push([key, wanted]);
      if (divergence === undefined || modRevision <= divergence.replicatedUpTo) continue;
      lost.push({
        key,
        value,
        certain: (divergence.direct && inherited) || modRevision > divergence.unreplicatedAfter,
      });
    }
  }
  for (const [key, { value, inherited }] of theirs) {
    changes.push([key, value]);
    if (divergence === undefined) continue;
    // A key that is missing here was either deleted here or created after the fork, possibly by an intermediate primary.
    const deletedAt = divergence.deletions.get(key);
    const certain = (divergence.direct && inherited) || (deletedAt ?? 0) > divergence.unreplicatedAfter;
    const possible = deletedAt !== undefined || (inherited && divergence.deletionsIncomplete);
    if (certain || possible) lost.push({ key, value: null, certain });
  }
  return { changes, lost };
}
