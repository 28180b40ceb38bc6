/** The check that runs before a cluster with backups, or with `restore`, is bootstrapped. */
import * as pulumi from "@pulumi/pulumi";
import type { KubernetesConnection } from "./kubernetes.ts";
import { type Get, createGetter, createInstanceCheck, KitResource } from "./resource-class.ts";

/** The members' data locations and API addresses. */
export interface MemberStorage {
  /** Data directories on this host, or on the one that `ssh` names. */
  directories?: string[];
  ssh?: {
    host: string;
    sshPort: number;
    sshUser: string;
    identityFile?: string;
    knownHostsFile?: string;
    node: string;
  };
  docker?: { host: string; volumes: string[] };
  kubernetes?: {
    connection: KubernetesConnection;
    namespace: string;
    members: { id: string; port: number; secure: boolean }[];
  };
  /** URLs of the members' APIs, except on Kubernetes. */
  addresses?: string[];
}

/** Arguments of {@link BootstrapCheck}. */
export interface BootstrapCheckArgs {
  /** The node config sections that locate the backups, without secrets. */
  config: pulumi.Input<Record<string, unknown>>;
  /** The secret options of those sections. */
  secretConfig?: pulumi.Input<Record<string, unknown> | undefined>;
  /** The generated backup password. Secret. */
  password?: pulumi.Input<string | undefined>;
  /** Whether that password is random, so that a new one cannot open existing backups. */
  randomPassword: pulumi.Input<boolean>;
  /** Why the backups cannot be read from the host that runs Pulumi, if they cannot. */
  unreachable?: pulumi.Input<string | undefined>;
  members: pulumi.Input<MemberStorage>;
  /** Directory of the package @quorumkit/node-runtime. Default: the one that the project has installed. */
  runtime?: pulumi.Input<string>;
}

/**
 * Reads the backups in previews. It reports the backup that `restore` selects, fails if the restore cannot work, and warns
 * if an empty cluster finds another timeline at its backup location. It exists only in the state.
 */
export class BootstrapCheck extends KitResource {
  static readonly __pulumiType = "quorumkit:backup:BootstrapCheck";
  static readonly get: Get<BootstrapCheck, BootstrapCheckArgs> = createGetter(BootstrapCheck);
  static override readonly isInstance = createInstanceCheck<BootstrapCheck>(BootstrapCheck.__pulumiType);

  constructor(name: string, args: BootstrapCheckArgs, opts?: pulumi.CustomResourceOptions) {
    super(BootstrapCheck.__pulumiType, name, { ...args }, opts);
  }
}
