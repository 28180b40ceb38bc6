/** Config and secrets of the nodes, as the files that pods see. Pure. */
import { checksumOf, type ClusterSpec, writeYaml } from "@quorumkit/schema";
import { backupPassword, backupPasswordFile, drawsBackupPassword } from "../../../plan/backups.ts";
import { adminToken, drawsAdminToken } from "../../../plan/credentials.ts";
import { fileNames, isClustered, isIssued } from "../../../plan/clustered.ts";
import { deferred, type Layout, type PlannedObject } from "../object.ts";
import { objectName } from "../../../plan/kubernetes-names.ts";
import type { WireMap } from "../../../plan/secrets.ts";
import { certificateFiles, splitConfigs, type ConfigFiles } from "../place.ts";
import { makeObject, nodesOf, type ObjectHead } from "../common.ts";
import { hostsFiles } from "./voters.ts";

/** Name of the file with options, in each directory that is the same for all nodes. */
export const configFile = "node.yaml";

/** The file in the directory of hot options that says when a node was let in again (node-runtime/cluster/formation). */
export function admissionFile(id: string): string {
  return `${id}.admission.json`;
}

/** Name of the ConfigMap with options that a restart applies. Members and gateways have the same: one spec plans both. */
function coldName({ spec, plan }: Layout): string {
  return objectName(spec, `config-${checksumOf(splitConfigs(plan.nodes.slice(0, 1)).cold).slice(0, 10)}`);
}

/** Names of what pods mount. */
export const mountedNames = {
  /** Says what is in it, so that a pod is made anew for another content, and never starts with a mixture. */
  cold: coldName,
  hot: ({ spec }: Layout) => objectName(spec, "config"),
  secret: () => deferred("secret-name"),
  credentials: ({ spec }: Layout) => objectName(spec, "credentials"),
  // What cert-manager has made stays when its certificate is deleted: another source needs another name.
  tls: ({ spec, certificates }: Layout) => objectName(spec, certificates === "cert-manager" ? "certificate" : "tls"),
} as const;

/** Whether the kit makes the join token, or the spec names a Secret that has it. */
export function ownJoinToken(spec: ClusterSpec): boolean {
  return isClustered(spec) && spec.target.kubernetes.joinTokenSecret === undefined;
}

/** ConfigMaps and Secrets with the files of the nodes. */
export function planConfig(layout: Layout): PlannedObject[] {
  const { spec, certificates } = layout;
  const files = splitConfigs(layout.plan.nodes);
  const configMap = { kind: "ConfigMap", component: "node" } as const satisfies Partial<ObjectHead>;
  const secret = (key: string, name: string, stringData: Record<string, string>, more: object = {}) =>
    makeObject(
      layout,
      { key, kind: "Secret", name, component: "node", secret: true },
      { type: "Opaque", stringData, ...more },
    );
  const joinToken: Record<string, string> = ownJoinToken(spec) ? { [fileNames.joinToken]: deferred("join-token") } : {};
  return [
    makeObject(
      layout,
      { ...configMap, key: "config-cold", name: mountedNames.cold(layout) },
      { immutable: true, data: { [configFile]: yamlText(files.cold) } },
    ),
    makeObject(
      layout,
      { ...configMap, key: "config", after: spec.target.kubernetes.admissionPolicy ? ["admission-binding"] : [] },
      { data: hotData(layout, files) },
    ),
    secret(
      "secret",
      mountedNames.secret(),
      { [configFile]: yamlText(files.secret), ...joinToken },
      { immutable: true },
    ),
    // It is there even when it is empty: a credential that is added later reaches pods that run already.
    secret("credentials", mountedNames.credentials(layout), {
      [configFile]: yamlText(files.credentials),
      ...(drawsAdminToken(spec) ? { [adminToken]: deferred(adminToken) } : {}),
      ...(drawsBackupPassword(spec) ? { [backupPasswordFile]: deferred(backupPassword) } : {}),
    }),
    ...(certificates === "kit" && isIssued(spec, false)
      ? [secret("tls", mountedNames.tls(layout), certificateContents(layout))]
      : []),
  ];
}

function hotData(layout: Layout, files: ConfigFiles): Record<string, string> {
  const options = Object.entries(files.hot).map(([id, hot]) => [`${id}.yaml`, hotText(hot)]);
  // A gateway keeps nothing by which it would know that it was removed.
  const admissions = isClustered(layout.spec)
    ? nodesOf(layout, "member").map(({ id }) => [admissionFile(id), deferred(`admission/${id}`)])
    : [];
  return Object.fromEntries([...options, ...admissions, ...hostsFiles(layout)]) as Record<string, string>;
}

/** Certificates of the kit's authority: a key for each node, so that another node changes nothing of a running pod. */
function certificateContents({ plan }: Layout): Record<string, string> {
  const content: Record<string, string> = { [fileNames.caFile]: deferred("certificate-authority") };
  for (const { id } of plan.nodes) {
    const { cert, key } = certificateFiles(id, "kit");
    content[cert] = deferred(`certificate/${id}`);
    content[key] = deferred(`certificate-key/${id}`);
  }
  return content;
}

/** Sections of a node's hot file that hold what is its own. Everything else in it is the same for all nodes. */
export const ownSections: readonly string[] = ["cluster", "node", "p2p"];

/** Stands between the two: the policy checks what follows it once for all nodes that have the same. */
export const sharedHeading = "# Options of all nodes";

/** YAML with sorted keys, an option a line: an immutable ConfigMap can't take the same options in another order. */
function yamlText(value: Readonly<WireMap>): string {
  return writeYaml(value, { sortMapEntries: true, lineWidth: 0 });
}

/** The text of a hot file. */
export function hotText(hot: Readonly<WireMap>): string {
  const part = (own: boolean) =>
    Object.fromEntries(Object.entries(hot).filter(([section]) => ownSections.includes(section) === own));
  return `${yamlText(part(true))}${sharedHeading}\n${yamlText(part(false))}`;
}
