/** Ranks the rows that match keywords by BM25. It reads in short steps, so that other requests run in between. */
import { readContent } from "../layout.ts";
import type { Pacer } from "../pacer.ts";
import { byScore, type Hit } from "../ranking.ts";
import { createContentTest, splitWords, tokenizeQuery } from "../tokenizer.ts";
import type { KeywordMatch } from "../types.ts";
import type { DocumentTable } from "./document-table.ts";
import type { Matcher } from "./matching.ts";
import { combine, termsPerStatement } from "./terms.ts";

const hitsPerStep = 2_000;

type Steps = AsyncGenerator<Hit<number>[], void>;

export class KeywordSearch {
  readonly #table: DocumentTable;
  readonly #matcher: Matcher;
  readonly #pacer: Pacer;

  constructor(table: DocumentTable, matcher: Matcher, pacer: Pacer) {
    this.#table = table;
    this.#matcher = matcher;
    this.#pacer = pacer;
  }

  /** Returns the best `limit` matches, the best first. */
  run(text: string, limit: number, match: KeywordMatch): Promise<Hit<number>[]> {
    const terms = tokenizeQuery(text, match);
    if (match === "any") {
      return this.#selectBest(
        terms.length > termsPerStatement ? this.#sum(terms) : this.#score(combine(terms, "OR")),
        limit,
      );
    }
    const words = match === "phrase" ? splitWords(text) : [];
    const conditions = terms.slice(0, termsPerStatement);
    if (words.length > 1) conditions.push(words.slice(0, termsPerStatement).join(" "));
    // The start of a long query finds and ranks the candidates, and their content decides whether they match the rest.
    const isLong = Math.max(terms.length, words.length) > termsPerStatement;
    return this.#selectBest(
      this.#score(combine(conditions, "AND")),
      limit,
      isLong ? createContentTest(text, match) : undefined,
    );
  }

  async #selectBest(steps: Steps, limit: number, test?: (content: string) => boolean): Promise<Hit<number>[]> {
    let best: Hit<number>[] = [];
    for await (const hits of steps) {
      const lowest = best[limit - 1]?.score ?? -Infinity;
      const better = hits.filter(({ score }) => score > lowest).sort(byScore);
      let matching = await this.#matcher.select(better, ({ key }) => key, test === undefined ? limit : Infinity);
      if (test !== undefined) matching = await this.#verify(matching, limit, test);
      best = [...best, ...matching].sort(byScore).slice(0, limit);
    }
    return best;
  }

  async #verify(
    hits: readonly Hit<number>[],
    limit: number,
    test: (content: string) => boolean,
  ): Promise<Hit<number>[]> {
    const verified: Hit<number>[] = [];
    for (const hit of hits) {
      const content = readContent(this.#table.read(hit.key, false)?.document.content ?? null);
      if (content !== null && test(content) && verified.push(hit) === limit) break;
      if (this.#pacer.isDue) await this.#pacer.pause();
    }
    return verified;
  }

  /** Yields all matches in the order of their keys, including those that get a new key meanwhile. */
  async *#score(expression: string): Steps {
    for (let after = 0; ;) {
      const { changes } = this.#table;
      const { hits, isComplete } = this.#scoreStep(expression, after);
      yield hits;
      if (isComplete && this.#table.changes === changes) return;
      after = hits.at(-1)?.key ?? after;
      await this.#pacer.pause();
    }
  }

  #scoreStep(expression: string, after: number): { hits: Hit<number>[]; isComplete: boolean } {
    const startedAt = performance.now();
    const hits: Hit<number>[] = [];
    let end: number | undefined;
    for (const [key, score] of this.#table.scoreKeywords(expression, after)) {
      hits.push({ key, score });
      const now = performance.now();
      // FTS5 counts all matches before it returns the first, and a step must be long enough to be worth that.
      end ??= now + Math.max(10, 3 * (now - startedAt));
      if (now > end) return { hits, isComplete: false };
    }
    return { hits, isComplete: true };
  }

  /** BM25 is a sum over the terms, so the scores of the parts of a long query add up to those of the whole. */
  async *#sum(terms: readonly string[]): Steps {
    const totals = new Map<number, number>();
    const inPart = new Set<number>();
    let queue: number[] = [];
    const onMove = (from: number, to: number): void => {
      const total = totals.get(from);
      if (total === undefined) return;
      totals.delete(from);
      totals.set(to, total);
      queue.push(to);
      if (inPart.delete(from)) inPart.add(to);
    };
    this.#table.moveListeners.add(onMove);
    try {
      for (let first = 0; first < terms.length; first += termsPerStatement) {
        const expression = combine(terms.slice(first, first + termsPerStatement), "OR");
        inPart.clear();
        for await (const hits of this.#score(expression)) {
          for (const { key, score } of hits) {
            if (!inPart.has(key)) totals.set(key, (totals.get(key) ?? 0) + score);
            inPart.add(key);
          }
        }
        if (this.#pacer.isDue) await this.#pacer.pause();
      }
      // A document that moves from now on is queued again with its new key.
      queue = [...totals.keys()];
      for (let next = 0; next < queue.length;) {
        const keys = queue.slice(next, next + hitsPerStep);
        next += keys.length;
        yield keys.filter((key) => totals.has(key)).map((key) => ({ key, score: totals.get(key) as number }));
        if (this.#pacer.isDue) await this.#pacer.pause();
      }
    } finally {
      this.#table.moveListeners.delete(onMove);
    }
  }
}
