/** The nodes' config and secrets, as the files that pods mount. Pure. */
import { checksumOf, type ClusterSpec, writeYaml } from "@quorumkit/schema";
import { backupPassword, backupPasswordFile, generatesBackupPassword } from "../../../plan/backups.ts";
import { adminToken, generatesAdminToken } from "../../../plan/credentials.ts";
import { fileNames, isClustered, issuesNodeCertificates } from "../../../plan/clustered.ts";
import { deferred, type Layout, type PlannedObject } from "../object.ts";
import { objectName } from "../../../plan/kubernetes-names.ts";
import type { WireMap } from "../../../plan/secrets.ts";
import { certificateFiles, splitConfigs, type ConfigFiles } from "../placement.ts";
import { planObject, getNodesByRole, type ObjectOptions } from "../common.ts";
import { hostsFiles } from "./voters.ts";

/** Name of the config file in the directories that all nodes share. */
export const configFile = "node.yaml";

/** The file in the hot directory that records when a node was readmitted (node-runtime/cluster/formation). */
export function admissionFile(id: string): string {
  return `${id}.admission.json`;
}

/** Name of the ConfigMap with the restart options. Members and gateways share it, because one spec plans both. */
function coldName({ spec, plan }: Layout): string {
  return objectName(spec, `config-${checksumOf(splitConfigs(plan.nodes.slice(0, 1)).cold).slice(0, 10)}`);
}

/** Names of the objects that pods mount. */
export const mountedNames = {
  /** Content-addressed, so a change recreates the pods and none starts with mixed content. */
  cold: coldName,
  hot: ({ spec }: Layout) => objectName(spec, "config"),
  secret: () => deferred("secret-name"),
  credentials: ({ spec }: Layout) => objectName(spec, "credentials"),
  /** The provider writes it, so it does not exist without Pulumi. */
  record: ({ spec }: Pick<Layout, "spec">) => objectName(spec, "deployment"),
  // cert-manager's Secret outlives its Certificate, so each source needs its own name.
  tls: ({ spec, certificates }: Layout) => objectName(spec, certificates === "cert-manager" ? "certificate" : "tls"),
} as const;

/** Whether the kit generates the join token, as opposed to reading it from an existing Secret. */
export function generatesJoinToken(spec: ClusterSpec): boolean {
  return isClustered(spec) && spec.target.kubernetes.joinTokenSecret === undefined;
}

export function planConfig(layout: Layout): PlannedObject[] {
  const { spec, certificates } = layout;
  const files = splitConfigs(layout.plan.nodes);
  const configMap = { kind: "ConfigMap", component: "node" } as const satisfies Partial<ObjectOptions>;
  const secret = (key: string, name: string, stringData: Record<string, string>, more: object = {}) =>
    planObject(
      layout,
      { key, kind: "Secret", name, component: "node", secret: true },
      { type: "Opaque", stringData, ...more },
    );
  const joinToken: Record<string, string> = generatesJoinToken(spec)
    ? { [fileNames.joinToken]: deferred("join-token") }
    : {};
  return [
    planObject(
      layout,
      { ...configMap, key: "config-cold", name: mountedNames.cold(layout) },
      { immutable: true, data: { [configFile]: yamlText(files.cold) } },
    ),
    planObject(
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
    // Created even if empty, so that a credential that is added later reaches running pods.
    secret("credentials", mountedNames.credentials(layout), {
      [configFile]: yamlText(files.credentials),
      ...(generatesAdminToken(spec) ? { [adminToken]: deferred(adminToken) } : {}),
      ...(generatesBackupPassword(spec) ? { [backupPasswordFile]: deferred(backupPassword) } : {}),
    }),
    ...(certificates === "kit" && issuesNodeCertificates(spec, false)
      ? [secret("tls", mountedNames.tls(layout), certificateContents(layout))]
      : []),
  ];
}

function hotData(layout: Layout, files: ConfigFiles): Record<string, string> {
  const options = Object.entries(files.hot).map(([id, hot]) => [`${id}.yaml`, hotText(hot)]);
  // Only members need admissions, because a gateway keeps no record of its removal.
  const admissions = isClustered(layout.spec)
    ? getNodesByRole(layout, "member").map(({ id }) => [admissionFile(id), deferred(`admission/${id}`)])
    : [];
  return Object.fromEntries([...options, ...admissions, ...hostsFiles(layout)]) as Record<string, string>;
}

/** One Secret key per node, so that adding a node changes nothing for running pods. */
function certificateContents({ plan }: Layout): Record<string, string> {
  const content: Record<string, string> = { [fileNames.caFile]: deferred("certificate-authority") };
  for (const { id } of plan.nodes) {
    const { cert, key } = certificateFiles(id, "kit");
    content[cert] = deferred(`certificate/${id}`);
    content[key] = deferred(`certificate-key/${id}`);
  }
  return content;
}

/** The per-node sections of a hot file. All other sections are the same for every node. */
export const perNodeSections: readonly string[] = ["cluster", "node", "p2p"];

/** Separates the two parts. The admission policy checks identical shared parts only once. */
export const sharedHeading = "# Options of all nodes";

/** Sorted keys and one option per line, because an immutable ConfigMap rejects the same options in another order. */
function yamlText(value: Readonly<WireMap>): string {
  return writeYaml(value, { sortMapEntries: true, lineWidth: 0 });
}

export function hotText(hot: Readonly<WireMap>): string {
  const part = (own: boolean) =>
    Object.fromEntries(Object.entries(hot).filter(([section]) => perNodeSections.includes(section) === own));
  return `${yamlText(part(true))}${sharedHeading}\n${yamlText(part(false))}`;
}
