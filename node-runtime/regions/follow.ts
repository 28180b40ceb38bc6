/** A standby's end of the stream. */
import type { Logger } from "pino";
import { RevisionCompactedError } from "../store/errors.ts";
import type { Store } from "../store/store.ts";
import { copiedPrefixes, isEmpty, pagesBetween } from "./copied.ts";
import { Copy } from "./copy.ts";
import { type Change, type Line, type Position, positionForm, sameSource } from "./forms.ts";
import { countSetAside, setAside } from "./set-aside.ts";
import { type HeldState, stateKey } from "./state.ts";

type Head = Extract<Line, { type: "head" }>;
type Entries = Extract<Line, { type: "entries" }>;

/** What is done with the lines of an image, until it is whole. */
interface Image {
  entries(line: Entries): Promise<void>;
  changes(changes: readonly Change[]): Promise<void>;
  whole(): Promise<void>;
}

interface Following {
  store: Store;
  state: HeldState;
  /** The lines that have come together, of a stream from that position on. */
  open: (position: Position | null) => AsyncIterable<readonly Line[]>;
  log: Pick<Logger, "info" | "warn">;
}

/** Follows until the stream ends. @throws StateChangedError, StoreError, CallError */
export async function follow({ store, state, open, log }: Following): Promise<void> {
  const copy = await Copy.take(store, state);
  let forks = state.forks;
  let image: Image | undefined;
  for await (const lines of open(copy.state.position)) {
    const pages: (readonly Change[])[] = [];
    let position: Position | undefined;
    for (const line of lines) {
      if (line.type === "head") {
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
}

async function beginImage(store: Store, copy: Copy, head: Head, log: Following["log"]): Promise<Image> {
  const { position, seeding } = copy.state;
  if (position === null && (seeding || (await isEmpty(store)))) return seed(copy);
  const surplus = await surplusOf(store, copy.state, head);
  return {
    entries: async (line) => {
      const { changes, lost } = await differences(store, line, surplus);
      await setAside(copy, position?.epoch ?? 0, lost);
      await copy.stage(changes);
    },
    changes: (changes) => copy.stage(changes),
    whole: async () => {
      const count = surplus === undefined ? 0 : await countSetAside(store, copy);
      if (count > 0)
        log.warn({ count }, "writes that the primary never got are set aside: quorumkit regions set-aside");
    },
  };
}

/** There is nothing to keep whole, so nothing is staged: a first copy takes no more room than the state. */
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

/** What this region has changed after this revision of its own store, the primary may never have got. */
interface Surplus {
  readonly after: number;
  /** Whether the primary's keys were once here: then one that is missing was deleted. */
  readonly related: boolean;
}

/** Undefined where the copy is only behind. In doubt it says too much. */
async function surplusOf(store: Store, state: HeldState, { source, forks }: Head): Promise<Surplus | undefined> {
  const { position } = state;
  if (position === null) return { after: 0, related: false };
  if (sameSource(position, source)) return undefined;
  const fork = forks.find((each) => sameSource(each, position));
  if (fork === undefined) return { after: 0, related: true };
  if (position.revision <= fork.revision) return undefined;
  return { after: position.life === state.life ? fork.revision : await revisionAt(store, state, fork), related: true };
}

/** The latest revision of a standby's store at which it had not passed the fork; 0 where the history doesn't tell. */
async function revisionAt(store: Store, state: HeldState, fork: Position): Promise<number> {
  let found = 0;
  try {
    const fromRevision = (await store.status()).compactRevision + 1;
    for await (const { revision, events } of store.watch({ key: stateKey, fromRevision })) {
      for (const event of events) {
        if (event.type !== "put") continue;
        const then = positionForm.safeParse((JSON.parse(event.entry.value) as { position: unknown }).position).data;
        if (then !== undefined && sameSource(then, fork) && then.revision <= fork.revision) found = revision;
      }
      if (revision >= state.revision) break;
    }
  } catch (error) {
    if (!(error instanceof RevisionCompactedError)) throw error;
  }
  return found;
}

/** What makes this region's keys of an interval the primary's, and what of its own is lost by that. */
async function differences(store: Store, { start, end, entries }: Entries, surplus: Surplus | undefined) {
  const theirs = new Map(entries.map(([key, value, inherited]) => [key, { value, inherited }]));
  const changes: Change[] = [];
  const lost: Change[] = [];
  for await (const page of pagesBetween(store, start, end)) {
    for (const { key, value, modRevision } of page.entries) {
      const wanted = theirs.get(key)?.value ?? null;
      theirs.delete(key);
      if (wanted === value) continue;
      changes.push([key, wanted]);
      if (surplus !== undefined && modRevision > surplus.after) lost.push([key, value]);
    }
  }
  for (const [key, { value, inherited }] of theirs) {
    changes.push([key, value]);
    if (surplus?.related === true && inherited) lost.push([key, null]);
  }
  return { changes, lost };
}
