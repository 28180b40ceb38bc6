/**
 * Generated secrets of a cluster: join token, CA with certificates, and passwords. They are created once and stored in
 * `materials/` in the output directory. No container mounts it, because its contents allow adding nodes to the cluster.
 */
import { join } from "node:path";
import type { Materials } from "@quorumkit/components/internal/targets/compose/file/index.ts";
import type { CertificateSubject } from "@quorumkit/components/internal/plan/credentials.ts";
import type { Context, Properties } from "@quorumkit/components/internal/provider/core/handler.ts";
import { readIfExists, writeFileAtomically } from "@quorumkit/components/internal/provider/core/files.ts";
import { clusterCertificates } from "@quorumkit/components/internal/provider/security/cluster-certificates.ts";
import { randomToken } from "@quorumkit/components/internal/provider/security/random-token.ts";

export interface RequiredMaterials {
  /** Secrets to generate, by their names in the plan: `join-token`, `grafana-password`. */
  secretNames: readonly string[];
  /** The CA and its certificates. Omitted if the nodes need none. */
  certificates?: { clusterName: string; nodes: CertificateSubject[] };
  /** Name of the file that stores the certificates. */
  certificatesFile?: string;
}

export const defaultCertificatesFile = "certificates.json";

/** Contents by their names in the plan, and notes on what was created. */
interface ProvidedMaterials extends Pick<Materials, "texts"> {
  notes: string[];
}

/** The part of the certificate resource's outputs that is used here. */
interface CertificatesState {
  caCertificate: string;
  certificates: Record<string, { certificate: string; key: string }>;
}

/** Creates missing materials in `directory`, renews certificates that expire soon, and keeps the rest. */
export async function ensureMaterials(
  directory: string,
  { secretNames, certificates, certificatesFile = defaultCertificatesFile }: RequiredMaterials,
  now: () => number,
): Promise<ProvidedMaterials> {
  const texts: Record<string, string> = {};
  const notes: string[] = [];
  for (const name of secretNames) texts[name] = await ensureToken(join(directory, name), name, notes);
  if (certificates !== undefined) {
    const file = join(directory, certificatesFile);
    const state = await ensureCertificates(file, certificates, now, notes);
    texts["certificate-authority"] = state.caCertificate;
    for (const [id, { certificate, key }] of Object.entries(state.certificates)) {
      texts[`certificate/${id}`] = certificate;
      texts[`certificate-key/${id}`] = key;
    }
  }
  return { texts, notes };
}

/** Returns the key from which the names of Swarm secrets are derived. */
export function ensureNameKey(directory: string): Promise<string> {
  return ensureToken(join(directory, "name-key"), "name-key", []);
}

async function ensureToken(path: string, name: string, notes: string[]): Promise<string> {
  const stored = await readIfExists(path);
  if (stored !== undefined) {
    if (stored.trim().length < 8)
      throw new Error(`${path} does not contain a secret: restore the file, or delete it to generate a new secret`);
    return stored.trim();
  }
  const { state } = await randomToken.create(context, { length: 48 });
  const token = state["token"] as string;
  await writeFileAtomically(path, `${token}\n`);
  notes.push(`generated ${name} in ${path}`);
  return token;
}

/** Reuses the Pulumi resource handler, and stores in a file what `pulumi up` would record in its state. */
async function ensureCertificates(
  path: string,
  wanted: { clusterName: string; nodes: CertificateSubject[] },
  now: () => number,
  notes: string[],
): Promise<CertificatesState> {
  const handler = clusterCertificates(now);
  const inputs: Properties = { ...wanted, validity: "365d" };
  const before = parseState(path, await readIfExists(path));
  if (before === undefined) {
    const { state } = await handler.create(context, inputs);
    await writeState(path, state);
    notes.push(`created a CA and certificates for ${wanted.nodes.map(({ id }) => id).join(", ")} in ${path}`);
    return state as unknown as CertificatesState;
  }
  const difference = await handler.diff(context, "", before, inputs);
  if (difference.changes.length === 0) return before as unknown as CertificatesState;
  const state = await handler.update(context, "", before, inputs);
  await writeState(path, state);
  notes.push(...difference.notes);
  return state as unknown as CertificatesState;
}

function writeState(path: string, state: Properties): Promise<void> {
  return writeFileAtomically(path, `${JSON.stringify(state, null, 2)}\n`);
}

function parseState(path: string, text: string | undefined): Properties | undefined {
  if (text === undefined) return undefined;
  try {
    return JSON.parse(text) as Properties;
  } catch {
    throw new Error(`cannot read ${path}: restore it. Without it, all nodes need new certificates at the same time`);
  }
}

/** Stub context: handlers use it to reach the Pulumi engine, which is not running here. */
const context: Context = {
  urn: "",
  log: () => Promise.resolve(),
  signal: new AbortController().signal,
};
