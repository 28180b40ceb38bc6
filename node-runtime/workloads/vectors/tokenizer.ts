/**
 * Splits text into the terms of keyword search, for both engines. SQLite's tokenizers treat a Chinese sentence as one word,
 * and Weaviate cannot use them. Indexed terms must not depend on `Intl.Segmenter`, because they outlive its dictionaries.
 */
import type { KeywordMatch } from "./types.ts";

/** The punctuation that joins words to an exact string, such as `1.3.4-2` or `std::vector`. */
export const joiners = "._-/:+@~";

const unspaced = String.raw`[\p{scx=Han}\p{scx=Hiragana}\p{scx=Katakana}\p{sc=Hangul}\p{sc=Thai}\p{sc=Lao}\p{sc=Khmer}\p{sc=Myanmar}]`;

/** A word, or in a script without spaces one character with its marks. */
const wordPattern = new RegExp(
  String.raw`([[\p{L}\p{N}]&&${unspaced}]\p{M}{0,30})|[[\p{L}\p{N}\p{M}]--${unspaced}]{1,1024}`,
  "gv",
);
const anyJoiner = new RegExp(`[${joiners.replace("-", "\\-")}]`);
const joinerPattern = new RegExp(`^${anyJoiner.source}{1,2}$`);

/** Normalization sorts a run of combining marks in quadratic time. No language has more than 30 in a row (UAX #15). */
const excessMarks = /([\p{M}\uff9e\uff9f]{30})[\p{M}\uff9e\uff9f]+/gu;

/** Accents, the vowel marks of Arabic and Hebrew, the tatweel, and invisible characters other than the zero-width space. */
const ignored = /[\u0300-\u036f\u0640[\p{Mn}&&[\u0591-\u06ed]][\p{Default_Ignorable_Code_Point}--\u200b]]/gv;

/** Characters that normalization leaves distinct, although people type one for the other. */
const variants = new Map(
  [
    ..."æ:ae œ:oe ø:o ł:l đ:d ð:d ħ:h ŧ:t þ:th ς:σ \u2010:- \u02bc:'".split(" "),
    // The forms of alef, yeh, kaf and heh in Arabic and Persian.
    ..."\u0671:\u0627 \u0649:\u064a \u06cc:\u064a \u06a9:\u0643 \u0629:\u0647".split(" "),
  ].map((pair) => pair.split(":") as [from: string, to: string]),
);
const variantPattern = new RegExp(`[${[...variants.keys()].join("")}]`, "g");

/** Weaviate's terms are cut at this length. */
const maxExactLength = 128;

function fold(text: string): string {
  if (!/[^\0-\x7f]/.test(text)) return text.toLowerCase();
  return (
    text
      .replaceAll(excessMarks, "$1")
      // Both end a word: the trademark sign would become letters, and Persian writes a non-joiner before its suffixes.
      .replaceAll(/\u2122|(?<=[\u0600-\u06ff])\u200c/g, " ")
      .normalize("NFKD")
      .replaceAll(ignored, "")
      // JavaScript has no case folding. The round trip through uppercase turns ẞ and ß into ss.
      .toLowerCase()
      .toUpperCase()
      .toLowerCase()
      .replaceAll(variantPattern, (character) => variants.get(character) ?? character)
      .normalize("NFC")
  );
}

function joinsWords(gap: string, isUnspaced: boolean): boolean {
  // In a script without spaces, a line can wrap inside a word, and zero-width spaces are optional.
  if (isUnspaced) return gap === "" || /^(?:\u200b|\r?\n[ \t]*)$/.test(gap);
  return gap !== " " && joinerPattern.test(gap);
}

interface Analysis {
  readonly words: string[];
  /** Adjacent characters of a script without spaces, and adjacent parts of an exact string. */
  readonly pairs: string[];
  /** The exact strings with more than two parts. */
  readonly strings: string[];
}

/** @param isBoundary whether to omit the pair whose second word starts at this offset */
function analyze(folded: string, isBoundary?: (offset: number, pair: string) => boolean): Analysis {
  const analysis: Analysis = { words: [], pairs: [], strings: [] };
  let previous = "";
  let end = 0;
  let wasUnspaced = false;
  let stringStart = 0;
  let parts = 0;
  const endString = (): void => {
    if (parts > 2 && end - stringStart <= maxExactLength) analysis.strings.push(folded.slice(stringStart, end));
  };
  for (const { 0: word, 1: character, index } of folded.matchAll(wordPattern)) {
    const isUnspaced = character !== undefined;
    const gap = folded.slice(end, index);
    const isJoined = previous !== "" && isUnspaced === wasUnspaced && joinsWords(gap, isUnspaced);
    if (isJoined) {
      const pair = isUnspaced ? previous + word : previous + gap + word;
      if (isBoundary?.(index, pair) !== true) analysis.pairs.push(pair);
    }
    if (!isJoined || isUnspaced) {
      endString();
      stringStart = index;
      parts = 0;
    }
    analysis.words.push(word);
    parts += 1;
    previous = word;
    end = index + word.length;
    wasUnspaced = isUnspaced;
  }
  endString();
  return analysis;
}

/**
 * Returns the terms to index. The words come first and in order, so that their positions can match a phrase. Pairs and exact
 * strings follow, which rank a document with `1.3.4` above one with `4.3.1`.
 */
export function tokenize(text: string): string[] {
  const { words, pairs, strings } = analyze(fold(text));
  return words.concat(pairs, strings);
}

/** Returns the words of a text in order. In a script without spaces, each character counts as a word. */
export function splitWords(text: string): string[] {
  return analyze(fold(text)).words;
}

/** A hyphen between letters is a matter of spelling, as in "well-known". */
const hyphenated = /^\P{N}+-\P{N}+$/u;

export function hasExactString(query: string): boolean {
  return analyze(fold(query)).pairs.some((pair) => anyJoiner.test(pair) && !hyphenated.test(pair));
}

/** Returns distinct terms. With `all` and `phrase`, a matching document has every one of them. */
export function tokenizeQuery(text: string, match: KeywordMatch): string[] {
  if (match === "any") return [...new Set(tokenize(text))];
  const folded = fold(text);
  const boundaries = match === "all" ? findDictionaryBoundaries(folded) : undefined;
  const { words, pairs } = analyze(folded, (offset, pair) => hyphenated.test(pair) || boundaries?.has(offset) === true);
  return [...new Set([...words, ...pairs])];
}

/** The limit bounds the segmenter's search for the best split. */
const unspacedRuns = new RegExp(`${unspaced}{2,256}`, "gv");
let segmenter: Intl.Segmenter | undefined;

/**
 * Returns the offsets at which words start inside text without spaces, so that they can match in any order. A boundary only
 * removes a required pair, so a document that contains the query matches with every dictionary.
 */
function findDictionaryBoundaries(folded: string): Set<number> {
  const boundaries = new Set<number>();
  for (const run of folded.matchAll(unspacedRuns)) {
    segmenter ??= new Intl.Segmenter("en", { granularity: "word" });
    for (const { index } of segmenter.segment(run[0])) boundaries.add(run.index + index);
  }
  return boundaries;
}

/** Returns a test for content that has the words of the query in a row, and its exact strings with their punctuation. */
export function createPhraseMatcher(query: string): (content: string) => boolean {
  const phrase = splitWords(query);
  const required = tokenizeQuery(query, "phrase");
  // Knuth-Morris-Pratt, because `String.includes` takes quadratic time on repetitive text.
  const fallbacks = [0];
  const advance = (matched: number, word: string): number => {
    while (matched > 0 && phrase[matched] !== word) matched = fallbacks[matched - 1] as number;
    return phrase[matched] === word ? matched + 1 : 0;
  };
  for (const word of phrase.slice(1)) fallbacks.push(advance(fallbacks.at(-1) as number, word));
  return (content) => {
    const terms = tokenize(content);
    let matched = 0;
    const hasWords = phrase.length > 0 && terms.some((term) => (matched = advance(matched, term)) === phrase.length);
    return hasWords && includesAll(terms, required);
  };
}

/** Returns a test for content that a keyword search for the query finds. */
export function createContentTest(query: string, match: KeywordMatch): (content: string) => boolean {
  if (match === "phrase") return createPhraseMatcher(query);
  const terms = tokenizeQuery(query, match);
  if (match === "all") return (content) => terms.length > 0 && includesAll(tokenize(content), terms);
  const wanted = new Set(terms);
  return (content) => tokenize(content).some((term) => wanted.has(term));
}

export function includesAll(terms: readonly string[], required: readonly string[]): boolean {
  const present = new Set(terms);
  return required.every((term) => present.has(term));
}
