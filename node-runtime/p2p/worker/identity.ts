/** The key behind the peer ID: Ed25519 in PKCS #8 PEM, generated at the first start. It never leaves this thread. */
import { createPrivateKey, generateKeyPairSync, randomUUID, type KeyObject } from "node:crypto";
import { constants } from "node:fs";
import { link, mkdir, open, unlink, writeFile, type FileHandle } from "node:fs/promises";
import { dirname } from "node:path";
import { generateKeyPairFromSeed } from "@libp2p/crypto/keys";
import type { Ed25519PrivateKey } from "@libp2p/interface";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { P2pError } from "../errors.ts";

/** Larger than any key file. */
const fileLimitBytes = 16_384;

/**
 * Loads the key, or generates it. Never overwrites a file.
 * @throws P2pError p2p-identity, naming the file and the fix
 */
export async function loadIdentity(path: string): Promise<Ed25519PrivateKey> {
  const existing = await readKey(path);
  const key = existing ?? (await generateKey(path));
  const { d: seed } = key.export({ format: "jwk" });
  if (seed === undefined) throw identityError(path, "contains no private key");
  return generateKeyPairFromSeed("Ed25519", Buffer.from(seed, "base64url"));
}

function identityError(path: string, problem: string, cause?: unknown): P2pError {
  const fix =
    "replace it with an Ed25519 private key in PKCS #8 PEM format, or move it away so that the node generates a new key";
  return new P2pError("p2p-identity", `p2p.identity_file: ${path} ${problem}; ${fix}`, cause);
}

async function readKey(path: string): Promise<KeyObject | undefined> {
  let file: FileHandle;
  try {
    file = await open(path, constants.O_RDONLY);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw identityError(path, `cannot be read (${getErrorMessage(error)})`, error);
  }
  try {
    const stats = await file.stat();
    if (!stats.isFile()) throw identityError(path, "is not a file");
    // Group access is allowed, because Kubernetes grants it to a volume's fsGroup. World access is not.
    if ((stats.mode & 0o007) !== 0) {
      const mode = (stats.mode & 0o777).toString(8).padStart(4, "0");
      throw new P2pError(
        "p2p-identity",
        `p2p.identity_file: ${path} has mode ${mode}, so other users of this host can use the key; run chmod 600 on it`,
      );
    }
    if (stats.size > fileLimitBytes) throw identityError(path, `has ${stats.size} bytes and is not a valid key`);
    return parseKey(path, await file.readFile("utf8"));
  } finally {
    await file.close();
  }
}

function parseKey(path: string, text: string): KeyObject {
  let key: KeyObject;
  try {
    key = createPrivateKey(text);
  } catch {
    // Omit the cause, which is not helpful and might contain part of the key.
    throw identityError(path, "is not a private key in PEM format");
  }
  if (key.asymmetricKeyType !== "ed25519") {
    throw identityError(path, `contains a key of type ${key.asymmetricKeyType ?? "unknown"}`);
  }
  return key;
}

/** Writes a temporary file and links it into place, so a crash never leaves a partial key and no key is replaced. */
async function generateKey(path: string): Promise<KeyObject> {
  const { privateKey } = generateKeyPairSync("ed25519");
  const temporary = `${path}.${randomUUID()}.new`;
  try {
    await mkdir(dirname(path), { recursive: true });
    await writeFile(temporary, privateKey.export({ type: "pkcs8", format: "pem" }), {
      flag: "wx",
      mode: 0o600,
      flush: true,
    });
    await link(temporary, path);
  } catch (error) {
    throw new P2pError(
      "p2p-identity",
      `p2p.identity_file: ${path} cannot be written (${getErrorMessage(error)})`,
      error,
    );
  } finally {
    await unlink(temporary).catch(() => undefined);
  }
  return privateKey;
}
