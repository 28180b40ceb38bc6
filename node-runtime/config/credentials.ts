/** Loads API credentials from the config and from the files that it references. */
import { createPublicKey, type KeyObject } from "node:crypto";
import { type NodeConfig, readNodeConfig, systemNames } from "@quorumkit/schema";
import { readConfigFile, readText } from "./file.ts";
import { ConfigError, createFileProblem, type LocatedProblem } from "./problems.ts";

export type ApiKey = NodeConfig["security"]["apiKeys"][number];

export interface Credentials {
  /** Bearer token with all permissions, if configured. */
  adminToken: string | undefined;
  /** Previous admin tokens, accepted until the other nodes have the new one. */
  formerAdminTokens?: readonly string[];
  apiKeys: readonly ApiKey[];
  /** Keys from the `public_key_file` of JWT providers, by path. Absent if there are none. */
  publicKeys?: ReadonlyMap<string, KeyObject>;
}

/**
 * Reads the referenced credential files and merges them with the inline credentials.
 * @throws ConfigError
 */
export async function readCredentials(security: NodeConfig["security"]): Promise<Credentials> {
  const keyFiles = security.auth.providers.flatMap((provider) =>
    provider.type === "jwt" && provider.publicKeyFile !== undefined ? [provider.publicKeyFile] : [],
  );
  const [fromFile, fileKeys, publicKeys] = await Promise.all([
    security.adminTokenFile === undefined ? undefined : readToken(security.adminTokenFile, "admin"),
    security.apiKeysFile === undefined ? [] : readApiKeys(security.apiKeysFile, security.rbac),
    Promise.all(keyFiles.map(async (path) => [path, await readPublicKey(path)] as const)),
  ]);
  return {
    adminToken: security.adminToken ?? fromFile,
    apiKeys: [...security.apiKeys, ...fileKeys],
    ...(publicKeys.length === 0 ? {} : { publicKeys: new Map(publicKeys) }),
  };
}

/** Shorter RSA keys are insecure (RFC 7518, section 3.3). */
const minRsaBits = 2048;

/**
 * Reads a public key for RS256 signatures.
 * @throws ConfigError
 */
async function readPublicKey(path: string): Promise<KeyObject> {
  const text = await readText(path, 64 * 1024);
  // A private key would work because it contains the public key, but it does not belong on a node that only verifies.
  if (text.includes("PRIVATE KEY-----")) throw createPublicKeyError(path, "contains a private key");
  let key: KeyObject;
  try {
    key = createPublicKey(text);
  } catch {
    throw createPublicKeyError(path, "does not contain a PEM public key");
  }
  const bits = key.asymmetricKeyDetails?.modulusLength;
  if (key.asymmetricKeyType !== "rsa")
    throw createPublicKeyError(path, `contains a key of type ${key.asymmetricKeyType ?? "unknown"}`);
  if (bits !== undefined && bits < minRsaBits) throw createPublicKeyError(path, `contains a ${bits}-bit key`);
  return key;
}

function createPublicKeyError(path: string, message: string): ConfigError {
  const problem = createFileProblem(path, message, `an RSA public key of at least ${minRsaBits} bits in PEM format`);
  return new ConfigError([{ ...problem, path: "security.auth.providers", rule: "format" }]);
}

/** Reads either a list of keys or a map with the list under `api_keys`. */
async function readApiKeys(path: string, rbac: NodeConfig["security"]["rbac"]): Promise<readonly ApiKey[]> {
  const file = await readConfigFile(path);
  const nested = typeof file.value === "object" && file.value !== null && "api_keys" in file.value;
  const list = nested ? (file.value as { api_keys: unknown }).api_keys : file.value;
  // Wrap the keys in a minimal config, so that they are validated like inline keys.
  const read = (security: object) =>
    readNodeConfig({ system: systemNames[0], node: { id: "node" }, security: { api_keys: list, ...security } });
  const { value, errors } = read({ rbac });
  // For backward compatibility, accept the default roles even if the config replaces them.
  const keys = (value ?? read({}).value)?.security.apiKeys;
  if (keys !== undefined) return keys;
  throw new ConfigError(
    errors.map((problem): LocatedProblem => {
      const inside = problem.path.replace(/^security\.api_keys\.?/, "");
      const optionPath = inside.replace(/^\[(\d+)\]/, "$1");
      return { ...problem, path: inside, where: file.where(nested ? `api_keys${inside}` : optionPath) };
    }),
  );
}

/**
 * Returns the join token (the cluster's shared signing secret) from the config or the referenced file, or undefined if there
 * is none.
 * @throws ConfigError
 */
export async function readJoinToken({
  joinToken,
  joinTokenFile,
}: Pick<NodeConfig["cluster"], "joinToken" | "joinTokenFile">): Promise<string | undefined> {
  if (joinToken !== undefined || joinTokenFile === undefined) return joinToken;
  return readToken(joinTokenFile, "join");
}

const tokenFiles = {
  admin: { path: "security.admin_token_file", minLength: 16 },
  join: { path: "cluster.join_token_file", minLength: 32 },
} as const;

async function readToken(file: string, name: keyof typeof tokenFiles): Promise<string> {
  const { path, minLength } = tokenFiles[name];
  const token = (await readText(file, 4096)).trim();
  if (/^[\x21-\x7e]{1,512}$/.test(token) && token.length >= minLength) return token;
  const want = `${minLength} to 512 printable ASCII characters without spaces, and nothing else in the file`;
  throw new ConfigError([
    {
      ...createFileProblem(file, `does not contain a valid ${name} token`, want),
      path,
      rule: "format",
      passing: token === "",
    },
  ]);
}
