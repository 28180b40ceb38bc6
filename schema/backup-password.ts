/** Hashes of the backup password, which the nodes and the provider must compute alike. */
import { scrypt } from "node:crypto";

/** The scrypt parameters that protect the stored backup key, so that a hash is no cheaper way to guess the password. */
const cost = { N: 2 ** 16, r: 8, p: 1, maxmem: 128 * 1024 ** 2 };

export function stretchPassword(password: string, salt: string): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    scrypt(password, salt, 32, cost, (error, hash) => {
      if (error) reject(error);
      else resolve(hash);
    });
  });
}

/** Returns a short, public ID that tells the successive backup passwords of a cluster apart. */
export async function getPasswordId(password: string, cluster: string): Promise<string> {
  return (await stretchPassword(password, `quorumkit backup password ID/${cluster}`)).toString("hex", 0, 4);
}
