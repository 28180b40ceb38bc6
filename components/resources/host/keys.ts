/** Credentials that are generated once and kept in the state: node-to-node TLS certificates and tokens. */
import type * as pulumi from "@pulumi/pulumi";
import { createGetter, createInstanceCheck, type Get, KitResource, type ResourceArgs } from "./resource-class.ts";
import type { clusterCertificatesInputs, randomTokenInputs } from "./inputs/keys.ts";

/** Arguments of {@link ClusterCertificates}. */
export type ClusterCertificatesArgs = ResourceArgs<typeof clusterCertificatesInputs>;

/** A certificate with its private key, both in PEM. */
export interface NodeCertificate {
  /** The certificate. */
  certificate: string;
  /** The private key. */
  key: string;
}

/** The non-secret details of a certificate. */
export interface IssuedCertificate {
  /** The host names and IP addresses that the certificate is valid for. */
  hosts: string[];
  /** Expiry time in ISO 8601. */
  ends: string;
  /** SHA-256 of the certificate. */
  fingerprint: string;
}

/**
 * Creates a CA and issues a certificate (ECDSA P-256, server and client) for each node. The next update renews a certificate
 * after a third of its lifetime. Adding or removing nodes does not affect the other certificates. Keys are secret.
 */
export class ClusterCertificates extends KitResource {
  static readonly __pulumiType = "quorumkit:security:ClusterCertificates";
  static readonly get: Get<ClusterCertificates, ClusterCertificatesArgs> = createGetter(ClusterCertificates);
  static override readonly isInstance = createInstanceCheck<ClusterCertificates>(ClusterCertificates.__pulumiType);

  /** The CA certificate in PEM format. */
  declare readonly caCertificate: pulumi.Output<string>;
  /** The certificate and private key of each node, by node ID. Secret. */
  declare readonly certificates: pulumi.Output<Record<string, NodeCertificate>>;
  /** The host names, expiry and fingerprint of each node's certificate, by node ID. */
  declare readonly issued: pulumi.Output<Record<string, IssuedCertificate>>;

  constructor(name: string, args: ClusterCertificatesArgs, opts?: pulumi.CustomResourceOptions) {
    const outputs = { caCertificate: undefined, caKey: undefined, certificates: undefined, issued: undefined };
    super(ClusterCertificates.__pulumiType, name, { ...outputs, ...args }, opts, ["caKey", "certificates"]);
  }
}

/** Arguments of {@link RandomToken}. */
export type RandomTokenArgs = ResourceArgs<typeof randomTokenInputs>;

/** Generates a token and keeps it in the encrypted state until a new one is requested. */
export class RandomToken extends KitResource {
  static readonly __pulumiType = "quorumkit:security:RandomToken";
  static readonly get: Get<RandomToken, RandomTokenArgs> = createGetter(RandomToken);
  static override readonly isInstance = createInstanceCheck<RandomToken>(RandomToken.__pulumiType);

  /** The token. Secret. */
  declare readonly token: pulumi.Output<string>;

  constructor(name: string, args: RandomTokenArgs = {}, opts?: pulumi.CustomResourceOptions) {
    super(RandomToken.__pulumiType, name, { token: undefined, ...args }, opts, ["token"]);
  }
}
