/** The schema for age public keys. */
import { matching } from "./matching.ts";

const expected = "a public key from age-keygen: age1 followed by 58 characters";

/** An X25519 public key from `age-keygen`. Its checksum detects typos. */
export const ageRecipient = () =>
  matching(/^age1[02-9ac-hj-np-z]{58}$/, expected).refine(
    hasChecksum,
    `${expected}; its checksum (the last six characters) does not match`,
  );

const bech32Alphabet = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";
const generator = [0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3];

/** The human-readable part `age`, expanded for the checksum as in BIP 173. */
const expandedPrefix = [3, 3, 3, 0, 1, 7, 5];

function hasChecksum(key: string): boolean {
  const values = Array.from(key.slice("age1".length), (letter) => bech32Alphabet.indexOf(letter));
  const sum = [...expandedPrefix, ...values].reduce((before, value) => {
    const shifted = ((before & 0x1ffffff) << 5) ^ value;
    return generator.reduce((all, term, bit) => ((before >> (25 + bit)) & 1 ? all ^ term : all), shifted);
  }, 1);
  return sum === 1;
}
