/** A cluster's backup bucket, its replica in another region, and the nodes' IAM role. */
import { PodIdentityAssociation } from "@pulumi/aws/eks/podIdentityAssociation.js";
import { Role } from "@pulumi/aws/iam/role.js";
import { RolePolicy } from "@pulumi/aws/iam/rolePolicy.js";
import * as pulumi from "@pulumi/pulumi";
import { hideSecrets } from "../../plan/args/secrets.ts";
import type { Parent } from "../../resources/children.ts";
import { createInstanceCheck } from "../../resources/host/resource-class.ts";
import { requireComponentArgs } from "../args.ts";
import { createChild, afterCreated } from "../children.ts";
import { createPodTrustPolicy, toPolicyDocument, formatRolePrefix } from "../iam.ts";
import { tags } from "../tags.ts";
import { createReplicationAlarms } from "./alarms.ts";
import { createBucket, createReplication } from "./buckets.ts";
import { readStatements, type BucketLocation, standbyStatements, writeStatements } from "./permissions.ts";
import { type BackupBucketArgs, type ChildName, childNames, model, withCheckedKey } from "./spec.ts";

export type { BackupBucketArgs };

const type = "quorumkit:aws:BackupBucket";

/**
 * A protected bucket with Object Lock, a replica in another region, and an IAM role for the pods that write to it. Tested
 * with mocks only.
 *
 * ```typescript
 * const backups = new BackupBucket("orders", {
 *   bucket: "orders-backups",
 *   region: "us-west-2",
 *   prefix: "orders",
 *   copy: { bucket: "orders-backups-copy", region: "us-east-1" },
 *   writer: { clusterName: "prod-us-west", namespace: "orders", serviceAccount: "orders" },
 * });
 * ```
 *
 * Cost: storage in both buckets, for `lockDays` longer than the cluster retains a backup, cross-region transfer, and
 * the replication metrics and two alarms in CloudWatch.
 */
export class BackupBucket extends pulumi.ComponentResource {
  static override readonly isInstance = createInstanceCheck<BackupBucket>(type);

  /**
   * The bucket name, for `backup.storage.bucket`. It resolves only after Object Lock, replication and permissions are set
   * up.
   */
  readonly bucket: pulumi.Output<string>;
  /** The name of the replica bucket. Undefined if `copy` is not set. */
  readonly copyBucket: pulumi.Output<string | undefined>;
  /** The SNS topics that are notified of failed and of late replication. Subscribe to both. Empty if `copy` is not set. */
  readonly alarmTopicArns: pulumi.Output<string[]>;
  /** The ARN of the nodes' IAM role, which can write to the bucket and read both buckets. */
  readonly roleArn: pulumi.Output<string>;
  /** The name of the nodes' IAM role. */
  readonly roleName: pulumi.Output<string>;

  readonly #parent: Parent<ChildName>;
  readonly #copy: BucketLocation | undefined;
  readonly #keyPrefix: string;

  /** Throws a single `pulumi.InputPropertiesError` that lists every problem in the args. */
  constructor(name: string, args: BackupBucketArgs, opts?: pulumi.ComponentResourceOptions) {
    const subject = `${name} (${type})`;
    const { overrides, given } = requireComponentArgs(subject, args, model, childNames);
    super(type, name, given, opts);
    const { prefix, lockDays = 30, writer, standby } = given;
    const parent = { component: this, name, overrides: hideSecrets(overrides) };
    const source = withCheckedKey(subject, "kms_key_arn", given);
    const copy = given.copy && withCheckedKey(subject, "copy.kms_key_arn", given.copy);
    // Normalized in the same way as on the nodes.
    const keyPrefix = prefix
      .split("/")
      .map((part) => (part === "" ? "" : `${part}/`))
      .join("");
    this.#parent = parent;
    this.#copy = copy;
    this.#keyPrefix = keyPrefix;

    const ready = createBucket(parent, undefined, source, lockDays);
    if (copy !== undefined) {
      ready.push(createReplication(parent, source, copy, [...ready, ...createBucket(parent, "copy", copy, lockDays)]));
    }
    const role = createChild(parent, Role, ["writer-role"], {
      namePrefix: formatRolePrefix(source.bucket, "writer"),
      assumeRolePolicy: createPodTrustPolicy(writer.namespace, writer.serviceAccount),
      tags,
    });
    const allowed = [
      ...readStatements(source, keyPrefix),
      ...writeStatements(source, keyPrefix),
      ...(copy ? readStatements(copy, keyPrefix) : []),
      ...(standby ? standbyStatements(source, keyPrefix, standby) : []),
    ];
    // Created last: objects written before the lock and the replication rule exist are never locked or replicated.
    const policy = createChild(
      parent,
      RolePolicy,
      ["writer-policy"],
      { role: role.name, policy: toPolicyDocument(allowed) },
      { dependsOn: ready },
    );
    const last: pulumi.CustomResource[] = [policy];
    const { clusterName, namespace, serviceAccount } = writer;
    if (clusterName !== undefined) {
      const identity = { region: source.region, clusterName, namespace, serviceAccount, roleArn: role.arn, tags };
      // A service account can have only one association.
      const options = { dependsOn: [policy], deleteBeforeReplace: true };
      last.push(createChild(parent, PodIdentityAssociation, ["pod-identity"], identity, options));
    }

    this.bucket = afterCreated(last, source.bucket);
    this.copyBucket = afterCreated(last, copy?.bucket);
    this.alarmTopicArns = pulumi.output(copy === undefined ? [] : createReplicationAlarms(parent, source, copy));
    this.roleArn = role.arn;
    this.roleName = role.name;
    this.registerOutputs({
      bucket: this.bucket,
      copyBucket: this.copyBucket,
      alarmTopicArns: this.alarmTopicArns,
      roleArn: this.roleArn,
      roleName: this.roleName,
    });
  }

  /** Grants a role read access to the replica, so that nodes in its region can restore from it. `reader` names the child. */
  grantReplicaRead(reader: string, roleName: pulumi.Input<string>): void {
    if (this.#copy === undefined)
      throw new Error(`${this.#parent.name} has no replica bucket to read: set the copy argument`);
    const policy = toPolicyDocument(readStatements(this.#copy, this.#keyPrefix));
    createChild(this.#parent, RolePolicy, ["reader-policy", reader], { role: roleName, policy });
  }

  /** @deprecated Use {@link grantReplicaRead}. */
  letReadCopy(reader: string, roleName: pulumi.Input<string>): void {
    this.grantReplicaRead(reader, roleName);
  }
}
