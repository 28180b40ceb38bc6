/** Everything in a region that a cluster runs on. */
import { getAuthorizationTokenOutput } from "@pulumi/aws/ecr/getAuthorizationToken.js";
import { Repository } from "@pulumi/aws/ecr/repository.js";
import { PodIdentityAssociation } from "@pulumi/aws/eks/podIdentityAssociation.js";
import * as kubernetes from "@pulumi/kubernetes";
import * as pulumi from "@pulumi/pulumi";
import type { Region } from "@quorumkit/schema";
import { ClusterImages } from "../../images/cluster-images.ts";
import { createProvider } from "../../targets/kubernetes/kubernetes-cluster.ts";
import { afterCreated, createChild, withoutOverrides } from "../children.ts";
import { EksCluster, type EksClusterArgs, platformType } from "../eks/eks-cluster.ts";
import { tags } from "../tags.ts";
import type { Handoff, PlatformSettings } from "./handoff.ts";

interface EksPlatformArgs extends Pick<Handoff, "vpc" | "backupRoleArn"> {
  settings: PlatformSettings;
  options: Region["eks"] & { apiNetworks: string[] };
  storageClass: string;
  /** False if the spec names all images. */
  pushImages: boolean;
  credentials: EksClusterArgs["credentials"];
}

/** An EKS cluster in Auto Mode, with a storage class, network policies, the pods' IAM role, and the images in ECR. */
export class EksPlatform extends pulumi.ComponentResource {
  readonly eks: EksCluster;
  readonly provider: kubernetes.Provider;
  /** Unknown in a preview until the storage class exists, because the preflight would report it as missing. */
  readonly kubeconfig: pulumi.Output<string>;
  readonly images: ClusterImages | undefined;

  constructor(
    name: string,
    { settings, options, vpc, backupRoleArn, storageClass, pushImages, credentials }: EksPlatformArgs,
    opts: pulumi.ComponentResourceOptions,
  ) {
    super(platformType, name, {}, opts);
    const parent = withoutOverrides(this, name);
    const { region, zones, network, namespace, serviceAccount } = settings;
    this.eks = new EksCluster(
      `${name}-eks`,
      {
        name: settings.name,
        region,
        zones,
        network,
        vpc,
        autoMode: true,
        ...(options.version === undefined ? {} : { version: options.version }),
        publicAccessCidrs: options.apiNetworks,
        ...(credentials && { credentials }),
        adminRoleArns: options.adminRoles,
        deletionProtection: options.deletionProtection,
      },
      { parent: this },
    );
    const { clusterName, kubeconfig } = this.eks;
    // The access entries must outlive the Kubernetes objects.
    this.provider = createProvider(name, { kubeconfig }, { parent: this, dependsOn: [this.eks] });
    const inCluster = { parent: this, provider: this.provider };
    const storage = new kubernetes.storage.v1.StorageClass(
      `${name}-storage-class`,
      {
        metadata: { name: storageClass },
        provisioner: "ebs.csi.eks.amazonaws.com",
        parameters: { type: "gp3", encrypted: "true" },
        volumeBindingMode: "WaitForFirstConsumer",
        allowVolumeExpansion: true,
      },
      inCluster,
    );
    // Otherwise network policies would be accepted but not enforced.
    const policies = new kubernetes.core.v1.ConfigMap(
      `${name}-network-policies`,
      {
        metadata: { name: "amazon-vpc-cni", namespace: "kube-system" },
        data: { "enable-network-policy-controller": "true" },
      },
      inCluster,
    );
    this.kubeconfig = afterCreated([storage, policies], kubeconfig);

    if (backupRoleArn !== undefined) {
      const identity = { region, clusterName, namespace, serviceAccount, roleArn: backupRoleArn, tags };
      // A service account can have only one association.
      createChild(parent, PodIdentityAssociation, ["pod-identity"], identity, { deleteBeforeReplace: true });
    }
    this.images = pushImages ? this.#pushImages(name, settings) : undefined;
    this.registerOutputs({ clusterName });
  }

  /** Each region has its own repositories, so that its pods can start while other regions are down. */
  #pushImages(name: string, { name: prefix, region }: PlatformSettings): ClusterImages {
    const createRepository = (image: string) =>
      createChild(withoutOverrides(this, name), Repository, ["repository", image], {
        region,
        name: `${prefix}/${image}`,
        imageScanningConfiguration: { scanOnPush: true },
        // The images can be pushed again, and ECR would otherwise block pulumi destroy.
        forceDelete: true,
        tags,
      });
    const node = createRepository("node");
    const balancer = createRepository("load-balancer");
    const registry = afterCreated([node, balancer], node.repositoryUrl).apply((url) => url.replace(/\/node$/, ""));
    // The token is new in every run, which ClusterImages does not count as a change.
    const { userName, password } = getAuthorizationTokenOutput({ region }, { parent: this });
    return new ClusterImages(`${name}-images`, { registry, username: userName, password }, { parent: this });
  }
}
