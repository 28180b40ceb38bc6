/** Keys that are made once and stay in the state: certificates for TLS between nodes, and tokens. */
import * as pulumi from "@pulumi/pulumi";
import { type Get, getterOf, instancesOf, KitResource } from "./resource-class.ts";

/** Arguments of {@link ClusterCertificates}. */
export interface ClusterCertificatesArgs {
  /** In the names of the certificates. Another name is another authority. */
  clusterName: pulumi.Input<string>;
  /**
   * The nodes, and the host names and IP addresses by which they are reached. One that is for a `server` alone opens nothing
   * that asks for certificates.
   */
  nodes: pulumi.Input<{ id: string; hosts: string[]; use?: "server" }[]>;
  /** How long a certificate is good for, 1d to 1825d; a change holds from the next one that is issued. Default: `365d`. */
  validity?: pulumi.Input<string>;
  /** Another number makes another authority, and certificates of it for all nodes. Default: none. */
  generation?: pulumi.Input<number>;
  /** Key of the authority (ECDSA P-256, PEM); secret. Authorities of one name and key accept each other's. Default: drawn. */
  authorityKey?: pulumi.Input<string>;
}

/** A certificate with its private key, both in PEM. */
export interface NodeCertificate {
  certificate: string;
  key: string;
}

/** What may be shown of a certificate. */
export interface IssuedCertificate {
  hosts: string[];
  /** When it ends, in ISO 8601. */
  ends: string;
  /** SHA-256 of the certificate. */
  fingerprint: string;
}

/**
 * Makes an authority and issues a certificate (ECDSA P-256, server and client) for each node. A certificate within 30
 * days of its end is renewed by the next update; nodes that come and go leave those of the others alone. Keys are secret.
 */
export class ClusterCertificates extends KitResource {
  static readonly __pulumiType = "quorumkit:security:ClusterCertificates";
  static readonly get: Get<ClusterCertificates, ClusterCertificatesArgs> = getterOf(ClusterCertificates);
  static override readonly isInstance = instancesOf<ClusterCertificates>(ClusterCertificates.__pulumiType);

  /** In PEM. */
  declare readonly caCertificate: pulumi.Output<string>;
  /** By node id; secret. */
  declare readonly certificates: pulumi.Output<Record<string, NodeCertificate>>;
  /** By node id. */
  declare readonly issued: pulumi.Output<Record<string, IssuedCertificate>>;

  constructor(name: string, args: ClusterCertificatesArgs, opts?: pulumi.CustomResourceOptions) {
    super(
      ClusterCertificates.__pulumiType,
      name,
      { caCertificate: undefined, caKey: undefined, certificates: undefined, issued: undefined, ...args },
      pulumi.mergeOptions(opts, { additionalSecretOutputs: ["caKey", "certificates"] }),
    );
  }
}

/** Arguments of {@link RandomToken}. */
export interface RandomTokenArgs {
  /** In letters and digits, 32 to 512. Another length is another token. Default: 48. */
  length?: pulumi.Input<number>;
  /** Another number draws another token in its place. Default: none. */
  generation?: pulumi.Input<number>;
  /** The token, where others have to have the same: then none is drawn. Secret. Default: none. */
  given?: pulumi.Input<string>;
}

/** Draws a token, which then stays in the (encrypted) state until another is asked for. */
export class RandomToken extends KitResource {
  static readonly __pulumiType = "quorumkit:security:RandomToken";
  static readonly get: Get<RandomToken, RandomTokenArgs> = getterOf(RandomToken);
  static override readonly isInstance = instancesOf<RandomToken>(RandomToken.__pulumiType);

  /** Secret. */
  declare readonly token: pulumi.Output<string>;

  constructor(name: string, args: RandomTokenArgs = {}, opts?: pulumi.CustomResourceOptions) {
    super(
      RandomToken.__pulumiType,
      name,
      { token: undefined, ...args },
      pulumi.mergeOptions(opts, { additionalSecretOutputs: ["token"] }),
    );
  }
}
