/** Splits text into keywords. SQLite's own tokenizers treat a whole Chinese or Japanese sentence as one word. */

const unspaced = String.raw`\p{scx=Han}\p{scx=Hiragana}\p{scx=Katakana}\p{scx=Hangul}\p{scx=Thai}`;
const wordCharacter = String.raw`[\p{L}\p{N}\p{M}]`;
const runs = new RegExp(`([${wordCharacter}&&[${unspaced}]]+)|[${wordCharacter}--[${unspaced}]]+`, "gv");

/** Normalization sorts a run of combining marks in quadratic time. No language has more than 30 in a row (UAX #15). */
const excessMarks = /([\p{M}\uff9e\uff9f]{30})[\p{M}\uff9e\uff9f]+/gu;

const maxQueryTerms = 64;

/** Returns lowercase words without accents. Scripts without spaces yield each character and each pair of characters. */
export function tokenize(text: string): string[] {
  const folded = text
    .replaceAll(excessMarks, "$1")
    .normalize("NFKD")
    .replaceAll(/[\u0300-\u036f]/g, "")
    .normalize("NFC")
    .toLowerCase();
  const tokens: string[] = [];
  for (const [word, unspacedRun] of folded.matchAll(runs)) {
    if (unspacedRun === undefined) {
      tokens.push(word);
      continue;
    }
    let previous = "";
    for (const character of unspacedRun) {
      tokens.push(character);
      if (previous !== "") tokens.push(previous + character);
      previous = character;
    }
  }
  return tokens;
}

export function tokenizeQuery(query: string): string[] {
  return [...new Set(tokenize(query))].slice(0, maxQueryTerms);
}

/** Returns an FTS5 expression that matches any word of the query, or "" if it has none. Quoting disables FTS5's operators. */
export function toMatchExpression(query: string): string {
  return tokenizeQuery(query)
    .map((token) => `"${token}"`)
    .join(" OR ");
}
