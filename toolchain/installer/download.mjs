import { createHash } from "node:crypto";
import {
  chmodSync,
  createWriteStream,
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
} from "node:fs";
import http from "node:http";
import { join } from "node:path";
import { Readable, Transform } from "node:stream";
import { pipeline } from "node:stream/promises";
import { findOnPath } from "./locate.mjs";
import { capture } from "./process.mjs";

/** The timeout for the response, and then for each further chunk. */
const idleTimeoutMs = 20_000;

/**
 * @param {unknown} error
 * @returns {string} the message, with the cause behind fetch's "fetch failed"
 */
function describeFetchError(error) {
  if (!(error instanceof Error)) return String(error);
  const cause = error.cause instanceof Error ? error.cause.message || /** @type {any} */ (error.cause).code : "";
  return cause ? `${error.message}: ${cause}` : error.message;
}

/**
 * Fetches through the proxy in HTTPS_PROXY or HTTP_PROXY, unless NO_PROXY lists the host. `fetch` selects its dispatcher before it
 * returns, so the process's other requests, such as the provider's requests to nodes, stay direct.
 * @param {string} url
 * @param {AbortSignal} signal
 */
function fetchThroughProxy(url, signal) {
  // The installer also runs on releases of Node.js that lack this function.
  const restore = "setGlobalProxyFromEnv" in http ? http.setGlobalProxyFromEnv() : undefined;
  try {
    return fetch(url, { signal });
  } finally {
    restore?.();
  }
}

/**
 * @param {string} url
 * @param {(response: Response, resetTimeout: () => void) => Promise<void>} read
 */
async function get(url, read) {
  const controller = new AbortController();
  const onTimeout = () => controller.abort(new Error(`no response for ${idleTimeoutMs / 1000} s`));
  const timer = setTimeout(onTimeout, idleTimeoutMs);
  try {
    const response = await fetchThroughProxy(url, controller.signal);
    if (!response.ok) throw new Error(`the server returned ${response.status} ${response.statusText}`);
    await read(response, () => timer.refresh());
  } catch (error) {
    const reason = describeFetchError(controller.signal.aborted ? controller.signal.reason : error);
    throw new Error(`${url}: ${reason}`, { cause: error });
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Finds a file's SHA-256 in a checksums file, which has `<hex> <name>` lines or a single bare checksum.
 * @param {string} text
 * @param {string} name
 * @returns {string | undefined}
 */
export function findChecksum(text, name) {
  if (/^[0-9a-f]{64}$/i.test(text.trim())) return text.trim().toLowerCase();
  for (const line of text.split("\n")) {
    const [checksum, file] = line.trim().split(/\s+\*?(?:\.\/)?/);
    if (file === name && /^[0-9a-f]{64}$/i.test(checksum)) return checksum.toLowerCase();
  }
  return undefined;
}

/**
 * Downloads an official release, verifies its published SHA-256 and only then unpacks it into a folder.
 * @param {import("./releases.mjs").Release} release
 * @param {string} folder
 * @param {(text: string) => void} onProgress
 */
export async function downloadRelease(release, folder, onProgress) {
  if (release.archive.endsWith(".zst") && findOnPath("zstd").length === 0) {
    throw new Error(
      `unpacking ${release.archive} requires zstd, which is not on PATH; install it: sudo apt-get install zstd`,
    );
  }
  let checksums = "";
  await get(release.checksumsUrl, async (response) => {
    checksums = await response.text();
  });
  const expected = findChecksum(checksums, release.archive);
  if (!expected) throw new Error(`${release.checksumsUrl}: no SHA-256 checksum for ${release.archive}`);

  const file = join(folder, release.archive);
  const hash = createHash("sha256");
  await get(release.url, async (response, resetTimeout) => {
    if (!response.body) throw new Error("the response is empty");
    const total = Number(response.headers.get("content-length"));
    let received = 0;
    const meter = new Transform({
      transform(chunk, _encoding, done) {
        resetTimeout();
        hash.update(chunk);
        received += chunk.length;
        const size = `${(received / 1e6).toFixed(0)} MB`;
        onProgress(total > 0 ? `${Math.floor((100 * received) / total)} % of ${(total / 1e6).toFixed(0)} MB` : size);
        done(null, chunk);
      },
    });
    await pipeline(Readable.fromWeb(/** @type {any} */ (response.body)), meter, createWriteStream(file));
  });
  const actual = hash.digest("hex");
  if (actual !== expected) {
    rmSync(file);
    throw new Error(`${release.url}: its SHA-256 is ${actual}, but the published checksum is ${expected}`);
  }
  if (release.program) {
    chmodSync(file, 0o755);
    renameSync(file, join(folder, release.program));
    return;
  }
  onProgress("unpacking");
  await unpack(file, folder, release.tree);
}

/**
 * Unpacks an archive's executables directly into `folder`, and removes the archive. An archive has one folder that contains
 * the executables or a `bin` folder. The system's tar also reads zip files on macOS and Windows.
 * @param {string} file
 * @param {string} folder
 * @param {boolean} tree keeps the other files too
 */
async function unpack(file, folder, tree = false) {
  const unpacked = join(folder, "unpacked");
  mkdirSync(unpacked);
  const result = await capture("tar", ["-xf", file, "-C", unpacked]);
  if (result.code !== 0) throw new Error(`tar cannot unpack ${file}: ${result.stderr.trim()}`);
  const names = readdirSync(unpacked, { withFileTypes: true });
  const only = names.length === 1 && names[0]?.isDirectory() ? join(unpacked, names[0].name) : unpacked;
  const programs = !tree && existsSync(join(only, "bin")) ? join(only, "bin") : only;
  if (programs !== only && existsSync(join(only, "lib"))) {
    // The executables load their libraries from ../lib, so both folders are kept and the executables are linked.
    for (const name of ["bin", "lib"]) renameSync(join(only, name), join(folder, name));
    for (const name of readdirSync(join(folder, "bin"))) symlinkSync(join("bin", name), join(folder, name));
  } else {
    for (const name of readdirSync(programs)) renameSync(join(programs, name), join(folder, name));
  }
  rmSync(unpacked, { recursive: true });
  rmSync(file);
}
