/** Deploys a region with `platform: eks`: its platform, the cluster on it, and its DNS records. */
import * as pulumi from "@pulumi/pulumi";
import { type ClusterSpec, type Problem, readClusterArgs, type Region, valueAt, without } from "@quorumkit/schema";
import { requirePlain, structuralArgs } from "../../plan/args/plain.ts";
import { problemsError } from "../../plan/args/problems.ts";
import { hide } from "../../plan/args/secrets.ts";
import { clientNames } from "../../plan/credentials.ts";
import { getCloudSettings } from "../../plan/regions/clouds.ts";
import { getCurrentRegion } from "../../plan/regions/hosts.ts";
import type { StackArgs } from "../../plan/stack-file/stack-file.ts";
import { ImagePreflight } from "../../resources/host/images.ts";
import { resolveOutput } from "../../resources/outputs.ts";
import {
  KubernetesCluster,
  type KubernetesClusterArgs,
  prepareArgs,
} from "../../targets/kubernetes/kubernetes-cluster.ts";
import { createProblem, reportProblems, getRegionPath } from "../args.ts";
import { describeCosts } from "../costs.ts";
import type { EksCluster, EksClusterArgs } from "../eks/eks-cluster.ts";
import { checkAwsAccount, completeOptions, type StackOptions, withProvider } from "../global/account.ts";
import { requestCertificate } from "./certificate.ts";
import { EksPlatform } from "./eks-platform.ts";
import { createRecord, listHosts, type ServiceHost, waitForEndpoint } from "./endpoints.ts";
import { getPlatformSettings, type Handoff, readHandoff } from "./handoff.ts";
import { findPublicAddress } from "./public-address.ts";
import { checkAwsCli, checkRegionAccount, estimateRegion } from "./requirements.ts";

/** A region that runs on its own EKS cluster. */
export interface EksRegion {
  /** The region's nodes, or its witness. */
  cluster: KubernetesCluster;
  /** The EKS cluster that they run on. */
  eks: EksCluster;
}

export interface EksRegionOptions extends StackOptions {
  /** The profile and role of an explicit AWS provider, for the kubeconfig. Default: `aws:profile` and `aws:assumeRoles`. */
  credentials?: EksClusterArgs["credentials"];
}

/** A first start includes launching the instances and the load balancers, and publishing their DNS names. */
const startTimeout = "15m";

/**
 * Creates the region `regions.here`, which must have `platform: eks`: an EKS cluster,
 * the images in ECR, the cluster itself and its DNS records. The global stack ({@link joinRegions}) must be deployed first.
 * Invalid args, missing tools and insufficient quotas are rejected before anything is created.
 * **Its AWS resources have never been deployed to AWS.**
 */
export async function createEksRegion(
  name: string,
  args: StackArgs,
  stackOptions: EksRegionOptions = {},
): Promise<EksRegion> {
  const context = completeOptions(stackOptions);
  const { providers } = context;
  const subject = `the stack ${pulumi.getStack()}`;
  const reject = (problems: readonly Problem[]) => problemsError(subject, problems, ({ path }) => path);
  requirePlain(subject, args, [...structuralArgs.kubernetes, ...structuralArgs.global]);
  const options = without(args, ["overrides"]) as object;
  // Secrets in a stack file are Outputs that resolve immediately.
  const resolved = await resolveOutput(pulumi.output<object>(options));
  const { value: spec, errors } = readClusterArgs(resolved, "kubernetes");
  if (spec === undefined) throw reject(errors);
  const region = getCurrentRegion(spec.regions);
  if (region?.platform !== "eks") {
    throw reject([createProblem("regions.here", "createEksRegion deploys one region", "a region with platform: eks")]);
  }
  reportProblems(subject, [...checkAwsAccount(context), ...checkAwsCli(spec, region, context)]);

  const settings = getPlatformSettings(spec, region);
  const handoff = await readHandoff(settings, withProvider(providers.aws));
  const clusterArgs = (late: LateArgs) => completeArgs(args, handoff, late);
  const pending = pulumi.output(pulumi.unknown) as pulumi.Output<string>;
  const { shape } = prepareArgs(
    subject,
    clusterArgs({ kubeconfig: pending, images: { node: pending, loadBalancer: pending } }),
  );
  const hosts = listHosts(shape, region);
  const { isNew, problems } = await checkRegionAccount(spec, region, context);
  reportProblems(subject, [...findProblems(spec, region, handoff, hosts), ...problems]);
  const apiNetworks = region.eks.apiNetworks ?? (await allowThisHost(getRegionPath(spec, region, "eks.api_networks")));
  if (isNew || pulumi.runtime.isDryRun())
    void pulumi.log.info(describeCosts(`The region ${region.name}`, estimateRegion(spec, region).quantities));

  const imageOptions = [
    ["target", "kubernetes", "image"],
    ["loadBalancer", "image"],
  ];
  const pushImages = imageOptions.some((path) => valueAt(resolved, path) === undefined);
  if (pushImages) {
    const preflight = new ImagePreflight(
      `${name}-image-preflight`,
      { architecture: "amd64" },
      withProvider(providers.quorumkit),
    );
    await resolveOutput(preflight.urn);
  }
  // Its validation fails for a zone that is not delegated, so it precedes everything that is billed.
  const { annotations, resources } = await requestCertificate(name, { spec, region, handoff, isNew }, { providers });
  const platform = new EksPlatform(
    `${name}-platform`,
    {
      settings,
      options: { ...region.eks, apiNetworks },
      vpc: handoff.vpc,
      backupRoleArn: handoff.backupRoleArn,
      storageClass: getCloudSettings(spec).storageClass ?? "gp3",
      pushImages,
      credentials: stackOptions.credentials,
    },
    { providers },
  );
  const { kubeconfig, images, provider, eks } = platform;
  // Pods get their IAM role only if the association exists when they are created.
  const cluster = new KubernetesCluster(name, clusterArgs({ kubeconfig, images, annotations }), {
    providers: [provider, ...Object.values(providers)],
    dependsOn: [platform, ...resources],
  });
  const records = hosts.map((host) => createRecord(name, cluster, handoff.hostedZone.id, host));
  waitForEndpoint(name, cluster, spec, region, records);
  return { cluster, eks };
}

/** The args that the platform provides. */
interface LateArgs {
  kubeconfig: pulumi.Output<string>;
  images: Record<"node" | "loadBalancer", pulumi.Output<string>> | undefined;
  annotations?: Record<string, string> | undefined;
}

function completeArgs(
  args: StackArgs,
  { regionsSecret }: Handoff,
  { kubeconfig, images, annotations }: LateArgs,
): KubernetesClusterArgs {
  // These sections contain options that must be plain, so they are not Outputs.
  const { target, loadBalancer, regions } = args as Pick<StackArgs, "target"> & {
    loadBalancer?: object;
    regions?: object;
  };
  return {
    ...args,
    target: {
      ...target,
      kubernetes: {
        startTimeout,
        ...(images && { image: images.node }),
        ...target?.kubernetes,
        kubeconfig,
        ...(annotations && {
          annotations: { ...annotations, ...(target?.kubernetes?.annotations as object | undefined) },
        }),
      },
    },
    loadBalancer: { ...(images && { image: images.loadBalancer }), ...loadBalancer },
    regions: { ...regions, secret: hide(regionsSecret) as pulumi.Output<string> },
  };
}

async function allowThisHost(option: string): Promise<string[]> {
  const address = await findPublicAddress(option);
  void pulumi.log.info(
    `${option} is not set, so the Kubernetes API admits only this host (${address}). ` +
      "If the last update ran from a different address, previews fail until you run pulumi up --skip-preview",
  );
  return [`${address}/32`];
}

function findProblems(spec: ClusterSpec, region: Region, handoff: Handoff, hosts: readonly ServiceHost[]): Problem[] {
  const { enabled, storage } = spec.backup;
  const zone = handoff.hostedZone.name.replace(/\.$/, "");
  // The AWS provider would append the zone's name to such a host.
  const outside = hosts.filter(({ host }) => !host.endsWith(`.${zone}`));
  const problems = outside.map(({ host, option }) =>
    createProblem(
      getRegionPath(spec, region, option),
      `${host} is not in the hosted zone of regions.dns`,
      `a subdomain of ${zone}`,
    ),
  );
  const foreign = clientNames(spec).filter((host) => !`.${host}`.endsWith(`.${zone}`));
  if (spec.regions.dns?.certificate === "acm" && foreign.length > 0) {
    const message = `the stack cannot validate an ACM certificate for ${foreign.join(", ")}`;
    problems.push(
      createProblem(
        "regions.dns.certificate",
        message,
        `kit, or only names in ${zone} in security.tls.names and load_balancer.server_name`,
      ),
    );
  }
  const needsRole = enabled && region.role !== "witness" && storage.type === "s3" && storage.accessKeyId === undefined;
  if (needsRole && handoff.backupRoleArn === undefined) {
    const message =
      "the pods have no credentials for backup.storage, because the global stack creates a role only with a region's own bucket";
    const want = "a bucket name, or backup.storage.access_key_id";
    problems.push(createProblem(getRegionPath(spec, region, "backups.bucket"), message, want));
  }
  if ((spec.regions.secret ?? handoff.regionsSecret) !== handoff.regionsSecret) {
    const message = "the value differs from the global stack's, which all regions with platform: eks use";
    problems.push(
      createProblem("regions.secret", message, "no value; to use this one, set it in the global stack and update that"),
    );
  }
  return problems;
}
