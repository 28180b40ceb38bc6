/** Encrypts stored objects with age and the repository key, and compresses them with gzip in libuv's thread pool. */
import { randomBytes } from "node:crypto";
import type { Transform } from "node:stream";
import { constants, createGunzip, createGzip } from "node:zlib";
import { Decrypter, Encrypter } from "age-encryption";

const ageHeader = "age-encryption.org/v1\n";

export function isEncrypted(start: Uint8Array): boolean {
  return Buffer.from(start.subarray(0, ageHeader.length)).toString("latin1") === ageHeader;
}

export interface Cipher {
  encrypt(plain: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array>;
  /** @throws Error from age, during iteration */
  decrypt(stored: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array>;
}

/** For repositories without encryption. */
export const noCipher: Cipher = { encrypt: (plain) => plain, decrypt: (stored) => stored };

/** Generates a random 256-bit key. */
export function generateKey(): string {
  return randomBytes(32).toString("base64url");
}

/** The scrypt work factor, as an exponent. Key stretching adds nothing to a random key. */
const minWorkFactor = 1;

/**
 * Uses the key as an age passphrase rather than an identity, to avoid Web Crypto's ECDH. After one ECDH operation in Node.js
 * 24.21, V8 permanently disables its promise fast path for the whole process (measured: an await takes 40% longer).
 */
export function createCipher(key: string, ...olderKeys: readonly string[]): Cipher {
  const encrypter = new Encrypter();
  encrypter.setPassphrase(key);
  encrypter.setScryptWorkFactor(minWorkFactor);
  const decrypter = new Decrypter();
  for (const each of [key, ...olderKeys]) decrypter.addPassphrase(each);
  return {
    encrypt: (plain) => deferred(() => encrypter.encrypt(ReadableStream.from(plain))),
    decrypt: (stored) => deferred(() => decrypter.decrypt(ReadableStream.from(stored))),
  };
}

async function* deferred(start: () => Promise<ReadableStream<Uint8Array>>): AsyncGenerator<Uint8Array> {
  yield* await start();
}

/** The default of 16 KiB would need four times as many iterations. */
const chunkSize = 64 * 1024;

export function gzip(plain: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  // Repetitive JSON compresses almost as well at the lowest level, for a third of the CPU time.
  return through(plain, createGzip({ level: constants.Z_BEST_SPEED, chunkSize }));
}

/** @throws Error during iteration if the input is not a complete gzip stream */
export function gunzip(compressed: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  return through(compressed, createGunzip({ chunkSize }));
}

/**
 * Avoids `pipeline`, whose effect on the functions shared by all streams slows down every later HTTP request in the process
 * (measured: 2 to 5%).
 */
async function* through(source: AsyncIterable<Uint8Array>, transform: Transform): AsyncGenerator<Uint8Array> {
  feed(source, transform).catch((error: unknown) => {
    // The error surfaces when the transform is read.
    transform.destroy(error as Error);
  });
  yield* transform as AsyncIterable<Uint8Array>;
}

async function feed(source: AsyncIterable<Uint8Array>, transform: Transform): Promise<void> {
  for await (const block of source) {
    await new Promise<void>((resolve, reject) => {
      transform.write(block, (error) => {
        if (error) reject(error);
        else resolve();
      });
    });
  }
  transform.end();
}
