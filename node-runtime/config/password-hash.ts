/** Password hashes in the config: bcrypt (`$2b$…`) and scrypt (`$scrypt$ln=…`). */
import { scryptSync, timingSafeEqual } from "node:crypto";
import { compareSync, truncates } from "bcryptjs";

const scryptPattern = /^\$scrypt\$ln=(\d+),r=(\d+),p=(\d+)\$([A-Za-z0-9+/=]+)\$([A-Za-z0-9+/=]+)$/;

/** Memory limit for one verification, enough for `ln=18,r=8`. */
const memoryLimit = 256 * 1024 * 1024;
/** Verification at a higher cost takes more than ten seconds. */
const maxBcryptCost = 15;

/** Returns the reason why a hash cannot be verified, or undefined if it can. */
export function validatePasswordHash(hash: string): string | undefined {
  const scrypt = scryptPattern.exec(hash);
  if (scrypt === null) {
    const cost = Number(/^\$2[aby]\$(\d{2})\$/.exec(hash)?.[1]);
    if (cost >= 4 && cost <= maxBcryptCost) return undefined;
    return `its bcrypt cost is ${cost}, but must be between 4 and ${maxBcryptCost}`;
  }
  const [logarithm = 0, blocks = 0, parallel = 0] = scrypt.slice(1, 4).map(Number);
  if (logarithm < 1 || blocks < 1 || parallel < 1) return "the scrypt parameters ln, r and p must be at least 1";
  const bytes = 128 * 2 ** logarithm * blocks;
  if (bytes > memoryLimit)
    return `its scrypt parameters need ${Math.round(bytes / 1024 / 1024)} MiB; the limit is 256 MiB`;
  return parallel > 16 ? `its scrypt parallelism is ${parallel}; the limit is 16` : undefined;
}

/** Verifies a password. Blocks for a large fraction of a second, so call it from a worker thread. */
export function checkPassword(password: string, hash: string): boolean {
  if (validatePasswordHash(hash) !== undefined) return false;
  const scrypt = scryptPattern.exec(hash);
  // bcrypt ignores everything after 72 bytes. Compare first, so that timing leaks nothing.
  if (scrypt === null) return compareSync(password, hash) && !truncates(password);
  const [logarithm = 0, r = 0, p = 0] = scrypt.slice(1, 4).map(Number);
  const salt = Buffer.from(scrypt[4] ?? "", "base64");
  const expected = Buffer.from(scrypt[5] ?? "", "base64");
  const maxmem = 2 * memoryLimit;
  return timingSafeEqual(scryptSync(password, salt, expected.length, { N: 2 ** logarithm, r, p, maxmem }), expected);
}
