/** The keywords of format version 2. Queries must be split in the same way until the collection has been rebuilt. */

const unspaced = String.raw`\p{scx=Han}\p{scx=Hiragana}\p{scx=Katakana}\p{scx=Hangul}\p{scx=Thai}`;
const wordCharacter = String.raw`[\p{L}\p{N}\p{M}]`;
const runs = new RegExp(`([${wordCharacter}&&[${unspaced}]]+)|[${wordCharacter}--[${unspaced}]]+`, "gv");

/** Normalization sorts a run of combining marks in quadratic time. No language has more than 30 in a row (UAX #15). */
const excessMarks = /([\p{M}\uff9e\uff9f]{30})[\p{M}\uff9e\uff9f]+/gu;

/** Returns lowercase words without accents. Scripts without spaces yield each character and each pair of characters. */
export function tokenizeFormat2(text: string): string[] {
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
