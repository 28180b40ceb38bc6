/** Classifies errors of node:sqlite without loading it. */

const sqliteCorrupt = 11;
const sqliteNotADatabase = 26;

export function isCorruption(error: unknown): boolean {
  if (!(error instanceof Error) || !("errcode" in error) || typeof error.errcode !== "number") return false;
  const primaryCode = error.errcode & 0xff;
  return primaryCode === sqliteCorrupt || primaryCode === sqliteNotADatabase;
}
