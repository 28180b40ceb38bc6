/** Reads a stack's state for its locks, pending operations and the secrets that must be masked. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { isMap, mapAt, valueAt } from "@quorumkit/schema";
import { hasEncrypted, isEncrypted, parseStackText } from "@quorumkit/components/internal/plan/stack-file/config.ts";
import { secretSignature, signatureKey, collectStrings } from "@quorumkit/components/internal/provider/core/values.ts";
import { parseUrn, type StateResource } from "@quorumkit/toolchain/installer/deletion.mjs";
import { typeToKind } from "@quorumkit/toolchain/installer/stored-data.mjs";
import { listMaps } from "@quorumkit/schema/internal/kit/maps.ts";
import { queryPulumi, type Pulumi } from "./pulumi.ts";

export interface RecordedState {
  /** Whether it has processes on a different host, which cannot be probed from here. */
  isRemote: boolean;
  /** With their secrets decrypted, so no value may go into a report. Undefined if the state could not be read. */
  resources: readonly StateResource[] | undefined;
  /** Operations that an interrupted update left pending. */
  problems: string[];
  /** In plain text. */
  secrets: string[];
}

/** Reads the state. `file` is the text of the stack file, and `project` the project name. */
export async function readState(pulumi: Pulumi, stack: string, file: string, project?: string): Promise<RecordedState> {
  const exported = await queryPulumi(pulumi, ["stack", "export", "--stack", stack, "--show-secrets"]);
  const deployment = mapAt(exported, "deployment");
  const given = parseStackText(file, project).config;
  const decrypted = hasEncrypted(given)
    ? await queryPulumi(pulumi, ["config", "--stack", stack, "--show-secrets", "--json"])
    : undefined;
  const values = Object.entries(mapAt(decrypted)).map(([key, value]) => [
    key,
    isMap(value) ? (value["objectValue"] ?? value["value"]) : value,
  ]);
  return {
    isRemote: runsElsewhere(deployment),
    resources: isMap(exported) ? ((deployment["resources"] ?? []) as StateResource[]) : undefined,
    problems: describePendingOperations(deployment),
    secrets: [...new Set([...findSecrets(deployment), ...findDecryptedValues(given, Object.fromEntries(values))])],
  };
}

/** Checks for the nodes' files, which remain even if a node is stopped. */
function runsElsewhere({ resources }: Readonly<Record<string, unknown>>): boolean {
  const processes = listMaps(resources).filter(({ type }) => type === "quorumkit:host:NodeProcess");
  const files = processes.map(({ inputs }) => (isMap(inputs) ? String(inputs["configFile"]) : ""));
  return files.length > 0 && !files.some((file) => existsSync(dirname(file)));
}

/** Describes the operations that were in progress when an update was killed. */
function describePendingOperations(deployment: Readonly<Record<string, unknown>>): string[] {
  return listMaps(deployment["pending_operations"]).map(({ type, resource }) => {
    const { type: token, name } = parseUrn(isMap(resource) ? String(resource["urn"]) : "");
    return `An update was interrupted while ${String(type)} ${typeToKind(token)} ${name}. Check that resource, then run \`pulumi up\`.`;
  });
}

/**
 * Pulumi marks a whole object as secret if one part of it is, such as the spec of a StatefulSet. A string in such an
 * object does not count as a secret if the state also has it in plain text, as it has names and labels.
 */
export function findSecrets(deployment: unknown): string[] {
  const secrets: unknown[] = [];
  const plain = JSON.stringify(deployment, (_key, value: unknown) => {
    // It repeats other resources as JSON strings, which would make every part of them a secret.
    if (isMap(value) && value["type"] === "quorumkit:kubernetes:DriftRepair") return undefined;
    if (!isMap(value) || value[signatureKey] !== secretSignature) return value;
    if (typeof value["plaintext"] === "string") secrets.push(JSON.parse(value["plaintext"]));
    return undefined;
  });
  const isPublic = (text: string): boolean => plain.includes(JSON.stringify(text).slice(1, -1));
  const nested = new Set(secrets.filter((secret) => typeof secret !== "string").flatMap(collectStrings));
  return [...secrets.filter((secret) => typeof secret === "string"), ...[...nested].filter((text) => !isPublic(text))];
}

/** Returns the plain-text values of config that is encrypted in the stack file. */
function findDecryptedValues(given: unknown, decrypted: unknown): string[] {
  if (isEncrypted(given)) return collectStrings(decrypted);
  if (typeof given !== "object" || given === null || typeof decrypted !== "object" || decrypted === null) return [];
  return Object.entries(given).flatMap(([key, value]) => findDecryptedValues(value, valueAt(decrypted, [key])));
}

/** Describes the locks of running or killed updates. Works only with a local file backend. */
export function findLocks(backend: string | undefined, project: string, stack: string): string[] {
  const root = getBackendDirectory(backend);
  if (root === undefined) return [];
  const folders = [
    join(root, ".pulumi", "locks", "organization", project, stack),
    join(root, ".pulumi", "locks", stack),
  ];
  return folders
    .filter((folder) => existsSync(folder))
    .flatMap((folder) =>
      readdirSync(folder)
        .filter((name) => name.endsWith(".json"))
        .map((name) => join(folder, name)),
    )
    .map((file) => describeLock(file, stack));
}

function getBackendDirectory(backend: string | undefined): string | undefined {
  if (backend === undefined || !backend.startsWith("file://")) return undefined;
  const path = backend.slice("file://".length);
  if (path.startsWith("~")) return join(process.env["HOME"] ?? "", path.slice(1));
  return path.startsWith("/") ? fileURLToPath(backend) : path;
}

function describeLock(file: string, stack: string): string {
  const lock = readLock(file);
  const holder =
    lock === undefined
      ? "an unknown user"
      : `${lock.username}@${lock.hostname} (process ${lock.pid}), since ${new Date(lock.timestamp).toUTCString()}`;
  return (
    `The stack is locked by ${holder}: an update is running or was killed. ` +
    `Other updates fail until the lock is released. If no update is running, run \`pulumi cancel --stack ${stack}\`.`
  );
}

function readLock(file: string) {
  try {
    return JSON.parse(readFileSync(file, "utf8")) as Record<"username" | "hostname" | "timestamp", string> & {
      pid: number;
    };
  } catch {
    return undefined;
  }
}
