/** Keeps a user's encryption salt out of this repository's stack files, which git tracks. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const saltLine = /^encryptionsalt:.*\r?\n?/m;

/**
 * Removes the formatting that Pulumi changes when it saves a file.
 * @param {string} text
 */
function normalize(text) {
  return text.replaceAll(/(?<=\{) | (?=\})|"(?=(?:true|false)")|(?<="(?:true|false))"|^\r?\n/gm, "");
}

/**
 * Pulumi adds the salt to a stack's file whenever it is missing. Only encrypted values in that file need it, because the
 * state has its own copy.
 * @param {string} directory
 * @returns {() => void} removes the salts that were added since this call, and keeps all other edits
 */
export function trackSalts(directory) {
  const originals = readdirSync(directory)
    .filter((name) => /^Pulumi\..+\.yaml$/.test(name))
    .map((name) => ({ file: join(directory, name), original: readFileSync(join(directory, name), "utf8") }))
    .filter(({ original }) => !saltLine.test(original));
  return () => {
    for (const { file, original } of originals) {
      const text = existsSync(file) ? readFileSync(file, "utf8") : "";
      if (!saltLine.test(text) || /\bsecure["']?\s*:/.test(text)) continue;
      const unsalted = text.replace(saltLine, "");
      writeFileSync(file, normalize(unsalted) === normalize(original) ? original : unsalted);
    }
  };
}
