/** Runs `quorumkit-node check-bootstrap`, so that a preview selects a backup with the same code as the node. */
import { execFile } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isMap, layer, valueAt, writeYaml } from "@quorumkit/schema";
import * as z from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import type { WireMap } from "../../plan/secrets.ts";
import { locateRuntime } from "../process/programs.ts";

export interface BackupsQuery {
  config: WireMap;
  password: string | undefined;
  runtime: string | undefined;
}

export type BackupsFinding =
  | { kind: "ok"; summary: string; warnings: string[] }
  /** The node would fail in the same way. */
  | { kind: "refused"; code: string; message: string }
  /** The cause may be this host's network or credentials, which are not the node's. */
  | { kind: "unknown"; message: string };

const outputSchema = z.union([
  z.object({ ok: z.literal(true), summary: z.string(), warnings: z.array(z.string()) }),
  z.object({ error: z.string(), code: z.string() }),
]);

/** Reading a week of delta records from a bucket takes a while. */
const timeoutMilliseconds = 300_000;

/** Other variables could override the config. */
const inheritedVariables = /^(?:PATH|HOME|TMPDIR|SSL_CERT_(?:FILE|DIR)|NODE_EXTRA_CA_CERTS)$/;

export async function readBackups(
  { config, password, runtime }: BackupsQuery,
  signal: AbortSignal,
): Promise<BackupsFinding> {
  const hasKeys = listBuckets(config).every((location) => valueAt(location, ["access_key_id"]) !== undefined);
  const env = Object.fromEntries(
    Object.entries(process.env).filter(
      ([name]) => inheritedVariables.test(name) || (!hasKeys && name.startsWith("AWS_")),
    ),
  );
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-check-"));
  try {
    const file = join(directory, "node.yaml");
    const passwordFile = join(directory, "password");
    if (password !== undefined) await writeFile(passwordFile, password, { mode: 0o600 });
    const added = password === undefined ? {} : { backup: { storage: { password_file: passwordFile } } };
    await writeFile(file, writeYaml(layer(config, added)), { mode: 0o600 });
    const { node, entry } = locateRuntime(runtime);
    const { stdout, failure } = await new Promise<{ stdout: string; failure: string }>((resolve) => {
      const args = [entry, "check-bootstrap", "--config", file, "--json"];
      execFile(node, args, { env, signal, timeout: timeoutMilliseconds }, (error, out, errors) => {
        resolve({ stdout: out, failure: error?.killed === true ? "the check timed out" : errors.trim() });
      });
    });
    return parseFinding(stdout, failure, hasKeys);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** Returns the locations that the check may open with their own credentials. */
function listBuckets(config: WireMap): unknown[] {
  const storage = valueAt(config, ["backup", "storage"]);
  const copies = [valueAt(config, ["backup", "copies"])].flat();
  const copy = copies.find((each) => isMap(each) && each["name"] === valueAt(config, ["restore", "from"]));
  return valueAt(copy, ["type"]) === "s3" ? [storage, copy] : [storage];
}

function parseFinding(stdout: string, failure: string, hasKeys: boolean): BackupsFinding {
  const { data } = outputSchema.safeParse(parseJson(stdout));
  if (data === undefined) return { kind: "unknown", message: failure };
  if ("ok" in data) return { kind: "ok", summary: data.summary, warnings: data.warnings };
  const { code, error: message } = data;
  const isAboutAccess = code === "backup-permission" || /credentials|can't be read/.test(message);
  const isLocal = code === "backup-storage-unavailable" || (!hasKeys && isAboutAccess);
  return isLocal ? { kind: "unknown", message } : { kind: "refused", code, message };
}
