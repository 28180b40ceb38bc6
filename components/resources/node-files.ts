/** The secret files that a node's config refers to, for targets other than multi-container ones. */
import * as pulumi from "@pulumi/pulumi";
import type { ClusterSpec } from "@quorumkit/schema";
import { backupPasswordFile } from "../plan/backups.ts";
import { fileNames, isClustered, issuesNodeCertificates } from "../plan/clustered.ts";
import { adminToken } from "../plan/credentials.ts";
import { generatedAdminToken, generatedBackupPassword } from "./children.ts";
import type { ClusterCertificates, RandomToken } from "./host/keys.ts";

export interface GeneratedCredentials {
  adminToken: RandomToken;
  backupPassword: RandomToken;
  /** The join token. Undefined for a node that needs none. */
  token?: RandomToken;
  /** Undefined if the spec provides its own certificates (`p2p.tls`). */
  certificates?: ClusterCertificates;
}

/**
 * Returns the file contents by name, as a secret. Unused credentials are excluded, because in a preview an unknown one would
 * make all the files unknown.
 */
export function nodeFiles(
  plan: pulumi.Output<{ spec: ClusterSpec }>,
  id: pulumi.Input<string>,
  { token, certificates, ...keys }: GeneratedCredentials,
): pulumi.Output<Record<string, string>> {
  const joinToken = plan.apply(({ spec }) =>
    pulumi.output(token !== undefined && isClustered(spec) ? token.token : undefined),
  );
  const ifIssued = <Value>(value: pulumi.Output<Value> | undefined) =>
    plan.apply(({ spec }) => pulumi.output(issuesNodeCertificates(spec, spec.p2p.tls.enabled) ? value : undefined));
  // Looked up individually, so that a new node's unknown certificate does not make the others unknown in a preview.
  const own = pulumi.output(id).apply((node) => pulumi.output(certificates?.certificates[node]));
  const generated = {
    shared: joinToken,
    admin: generatedAdminToken(plan, keys.adminToken),
    password: generatedBackupPassword(plan, keys.backupPassword),
    ca: ifIssued(certificates?.caCertificate),
    certificate: ifIssued(own),
  };
  const files = pulumi.output(generated).apply(({ shared, admin, password, ca, certificate }) => {
    const contents = {
      [fileNames.joinToken]: shared,
      [adminToken]: admin,
      [backupPasswordFile]: password,
      [fileNames.caFile]: ca,
      [fileNames.certFile]: certificate?.certificate,
      [fileNames.keyFile]: certificate?.key,
    };
    return Object.fromEntries(
      Object.entries(contents).filter((entry): entry is [string, string] => entry[1] !== undefined),
    );
  });
  return pulumi.secret(files);
}
