/** Creates the tokens, passwords and certificates of a KubernetesCluster. */
import * as kubernetes from "@pulumi/kubernetes";
import * as pulumi from "@pulumi/pulumi";
import { optionAt } from "../../plan/args/wire.ts";
import { getNamespace, objectName } from "../../plan/kubernetes-names.ts";
import { deriveCaKey, type SharedToken, deriveSharedToken, type KeySource } from "../../plan/regions/keys.ts";
import { createToken, issueCertificates } from "../../resources/children.ts";
import type { ClusterCertificates, RandomToken, RandomTokenArgs } from "../../resources/host/keys.ts";
import { KubernetesPreflight } from "../../resources/host/kubernetes.ts";
import type { CommonChildren } from "../context.ts";
import { type KubernetesContext, required } from "./context.ts";
import { getRequiredMaterials } from "./plan.ts";
import { certificateSubjects } from "./preflight.ts";

export interface Credentials extends CommonChildren {
  /** The shared join token. Undefined if the spec refers to an existing Secret. */
  token?: RandomToken;
  /** Undefined for a single node, and if the kit does not issue the certificates. */
  certificates?: ClusterCertificates;
  /** Grafana's password. Undefined if there is no Grafana or the spec sets one. */
  password?: RandomToken;
}

/** A single-region cluster generates its credentials. Regions derive theirs from `regions.secret`. */
export function createCredentials(context: KubernetesContext): Credentials {
  const { component, plan, shape } = context;
  const options = { parent: component };
  const { secretNames, certificates } = getRequiredMaterials(shape);
  const derive = (from: (keys: KeySource) => string) =>
    pulumi.secret(plan.apply(({ part }) => from(required(part, "region").keys)));
  const tokenArgs = (purpose: SharedToken | undefined) =>
    purpose && { given: derive((keys) => deriveSharedToken(keys, purpose)) };
  const certificatesArgs = {
    clusterName: plan.apply(({ part, spec }) => part?.keys.name ?? spec.name),
    nodes: plan.apply(certificateSubjects),
    ...(shape.part && { authorityKey: derive(deriveCaKey) }),
  };
  const tokens = shape.part?.tokens;
  return {
    ...(secretNames.includes("join-token") && {
      token: createToken(context, "token", options, tokenArgs(tokens?.join)),
    }),
    adminToken: createToken(context, "admin-token", options, tokenArgs(tokens?.admin)),
    backupPassword: createToken(context, "backup-password", options, tokenArgs(tokens && "backup-password")),
    ...(certificates && { certificates: issueCertificates(context, certificatesArgs, options) }),
    ...(secretNames.includes("grafana-password") && {
      password: createToken(context, "password", options, { length: 32 }),
    }),
  };
}

/** Derives a region's generated API keys. It reads the args, because the plan depends on the keys. */
export function deriveApiKeys(cluster: { readonly name: string }): (keyName: string) => RandomTokenArgs {
  const secret = pulumi.secret(optionAt(cluster, "regions.secret") as pulumi.Input<string>);
  return (keyName) => ({
    given: secret.apply((known) => deriveSharedToken({ secret: known, name: cluster.name }, `api-key/${keyName}`)),
  });
}

/** Reads the token from the Secret that the spec refers to, using the same provider as all other objects. */
export function readJoinToken(
  { component, name, plan }: KubernetesContext,
  preflight: KubernetesPreflight,
): pulumi.Output<string> {
  const id = plan.apply(
    ({ spec }) => `${getNamespace(spec)}/${spec.target.kubernetes.joinTokenSecret ?? objectName(spec, "join-token")}`,
  );
  const secret = kubernetes.core.v1.Secret.get(`${name}-join-token`, id, { parent: component, dependsOn: [preflight] });
  return pulumi.secret(secret.data.apply((data) => Buffer.from(data["join-token"] ?? "", "base64").toString()));
}
