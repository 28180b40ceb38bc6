/**
 * The preflight checks for a cluster that could be created but would never work. They rely on evidence from the Kubernetes
 * cluster, not on the cloud that the spec names. A setting that is already deployed gives at most a warning.
 */
import { canonicalJson } from "@quorumkit/schema";
import * as z from "zod";
import { instanceLabel } from "../../plan/kubernetes-names.ts";
import { kubernetesPreflightInputs } from "../../resources/host/inputs/kubernetes.ts";
import type { CheckFailure, Context } from "../core/handler.ts";
import { poll } from "../core/requests.ts";
import { type FoundObject, isServed } from "./discovery.ts";
import { findCloud, formatSelector, listNodes } from "./infrastructure.ts";
import { readStatefulSet, corePath } from "./objects.ts";
import { type KubernetesRequests, unlessForbidden } from "./requests.ts";
import { readServiceAddress } from "./service-address.ts";

type Inputs = z.output<typeof kubernetesPreflightInputs>;

export interface CheckContext extends Pick<Context, "log" | "signal"> {
  kubernetes: KubernetesRequests;
  inputs: Inputs;
  /** The previous inputs; undefined for a new component. */
  olds: Partial<Inputs> | undefined;
}

interface EnvironmentContext extends CheckContext {
  cloud: string | undefined;
}

/** `imageWaitMs` is how long a Kubernetes node may take to report an image that was just loaded. */
export async function checkEnvironment(checkContext: CheckContext, imageWaitMs: number): Promise<CheckFailure[]> {
  const context = { ...checkContext, cloud: await findCloud(checkContext.kubernetes) };
  await warnAboutDnsRecords(context);
  const groups = await Promise.all([
    checkImages(context, imageWaitMs),
    checkLoadBalancerControllers(context),
    checkPlaceholderHosts(context),
    checkNodeSelector(context),
  ]);
  return groups.flat().map((reason) => ({ property: "environment", reason }));
}

/** Whether this update introduces a value. A state from before the input existed has it already. */
function isNew<Name extends keyof Inputs>(
  { olds }: CheckContext,
  name: Name,
  wasRecorded: (previous: NonNullable<Partial<Inputs>[Name]>) => boolean,
): boolean {
  const previous = olds?.[name];
  return olds === undefined || (previous !== undefined && !wasRecorded(previous));
}

async function warn({ log }: CheckContext, message: string): Promise<never[]> {
  await log("warning", message);
  return [];
}

const pushFix = "push the images and set them in the stack: npx quorumkit images --push REGISTRY --stack STACK";

/** Anyone who registers these names on Docker Hub could run code with the cluster's credentials. */
async function checkImages(context: EnvironmentContext, waitMs: number): Promise<string[]> {
  const { kubernetes, inputs, cloud, log, signal } = context;
  if (inputs.unpublishedImages.length === 0) return [];
  const running = await listRunningImages(context);
  const images = inputs.unpublishedImages.filter(({ name }) => !running.includes(name));
  const describe = ({ name, option }: { name: string; option: string }) => `image ${name} is not published (${option})`;
  if (cloud !== undefined) {
    for (const image of inputs.unpublishedImages.filter(({ name }) => running.includes(name))) {
      await warn(context, `${describe(image)}, so a new Kubernetes node would ask Docker Hub for it. Fix: ${pushFix}`);
    }
    return images.map((image) => `${describe(image)}, and ${cloud} would ask Docker Hub for it. Fix: ${pushFix}`);
  }
  const alwaysPulled = images
    .filter((image) => image.alwaysPulled)
    .map(
      (image) =>
        `${describe(image)}, and target.kubernetes.image_pull_policy: Always would ask Docker Hub for it. Fix: set it to IfNotPresent, or ${pushFix}`,
    );
  const preloaded = images.filter((image) => !image.alwaysPulled);
  if (preloaded.length === 0) return alwaysPulled;

  const findMissing = async () => {
    const nodes = await listNodes(kubernetes, inputs.nodeSelector);
    const untainted = nodes?.filter(({ tainted }) => !tainted) ?? [];
    const candidates = untainted.length > 0 ? untainted : nodes;
    return (
      candidates &&
      preloaded.flatMap((image) => {
        const node = candidates.find((candidate) => !candidate.images.includes(image.name));
        return node === undefined ? [] : { image, node: node.name };
      })
    );
  };
  let missing = await findMissing();
  if (missing === undefined) {
    for (const image of preloaded) {
      const unknown = "this user may not check whether the Kubernetes nodes have it";
      await warn(context, `${describe(image)}, and ${unknown}. Fix: if they do not, ${pushFix}`);
    }
  } else if (missing.length > 0) {
    await log("info", "waiting for the Kubernetes nodes to report images that were just loaded");
    ({ seen: missing } = await poll(findMissing, (seen) => seen?.length === 0, waitMs, signal));
  }
  return [
    ...alwaysPulled,
    ...(missing ?? []).map(
      ({ image, node }) =>
        `${describe(image)}, and Kubernetes node ${node} does not list it, so it would ask Docker Hub. Fix: ${pushFix}. ` +
        `For a local cluster, load it (kind load docker-image ${image.name}); if it is loaded, set target.kubernetes.image_pull_policy to Never`,
    ),
  ];
}

const podList = z.object({
  items: z.array(z.object({ spec: z.object({ containers: z.array(z.object({ image: z.string() })) }) })),
});

async function listRunningImages({ kubernetes, inputs: { namespace, statefulSet } }: CheckContext): Promise<string[]> {
  const query = new URLSearchParams({
    labelSelector: `${instanceLabel}=${statefulSet ?? namespace}`,
    fieldSelector: "status.phase=Running",
  });
  const path = `${corePath(namespace, "pods")}?${query.toString()}`;
  const { items } = podList.parse((await unlessForbidden(() => kubernetes.get(path))) ?? { items: [] });
  return items.flatMap(({ spec }) => spec.containers.map(({ image }) => image));
}

/** A controller is recognized by its CRD, because API discovery needs no permission and Auto Mode runs no visible pod. */
const controllers = [
  {
    className: "service.k8s.aws/nlb",
    title: "the AWS Load Balancer Controller",
    crd: { name: "targetgroupbindings.elbv2.k8s.aws", version: "v1beta1" },
    cloudOption: "aws",
    remedy: "install it (Helm chart eks/aws-load-balancer-controller, with its IAM role)",
  },
  {
    className: "eks.amazonaws.com/nlb",
    title: "EKS Auto Mode",
    crd: { name: "targetgroupbindings.eks.amazonaws.com", version: "v1" },
    cloudOption: "aws_auto_mode",
    remedy: "enable Auto Mode for the EKS cluster",
  },
] as const;

async function checkLoadBalancerControllers(context: EnvironmentContext): Promise<string[]> {
  const { kubernetes, inputs, cloud, signal } = context;
  const problems: string[] = [];
  for (const { className, title, crd, remedy } of controllers) {
    const services = inputs.loadBalancers
      .filter((entry) => entry.className === className)
      .map(({ service }) => service);
    if (services.length === 0 || (await isServed(kubernetes, crd))) continue;
    const addresses = await Promise.all(
      services.map((service) =>
        unlessForbidden(() => readServiceAddress(kubernetes, inputs.namespace, service, signal)),
      ),
    );
    // Some controller serves the class.
    if (addresses.some(Boolean)) continue;
    const other = controllers.find((controller) => controller.className !== className);
    const alternative =
      other !== undefined && (await isServed(kubernetes, other.crd))
        ? `set target.kubernetes.cloud to ${other.cloudOption}, because this Kubernetes cluster has ${other.title}`
        : undefined;
    const subject = `Service ${services.join(" and ")} (loadBalancerClass: ${className})`;
    const missing = `${title} was not found (there is no CRD ${crd.name})`;
    if (cloud === undefined) {
      const fix = "if the Kubernetes cluster does not run on AWS, set target.kubernetes.cloud to where it runs";
      await warn(context, `${missing}, so ${subject} may get no address. Fix: ${alternative ?? `${remedy}; ${fix}`}`);
    } else {
      const fix = cloud === "AWS" ? remedy : `set target.kubernetes.cloud to match ${cloud}, where the nodes run`;
      problems.push(`${missing}, so ${subject} would get no address. Fix: ${alternative ?? fix}`);
    }
  }
  return problems;
}

async function checkPlaceholderHosts(context: EnvironmentContext): Promise<string[]> {
  const { placeholderHosts = [] } = context.inputs;
  if (context.cloud === undefined) return [];
  const added = placeholderHosts.filter(({ name }) =>
    isNew(context, "placeholderHosts", (previous) => previous.some((host) => host.name === name)),
  );
  const hosts = added.length > 0 ? added : placeholderHosts;
  if (hosts.length === 0) return [];
  const message =
    `these names are in a reserved domain, which public DNS does not resolve: ${hosts.map(({ name, option }) => `${name} (${option})`).join(", ")}. ` +
    "Fix: use a domain that you control";
  return added.length > 0 ? [message] : warn(context, message);
}

async function checkNodeSelector(context: EnvironmentContext): Promise<string[]> {
  const { kubernetes, inputs, cloud } = context;
  const { nodeSelector = {} } = inputs;
  if (Object.keys(nodeSelector).length === 0) return [];
  const subject = `${formatSelector(nodeSelector)} (target.kubernetes.scheduling.node_selector)`;
  const changed = isNew(context, "nodeSelector", (previous) => canonicalJson(previous) === canonicalJson(nodeSelector));
  const nodes = await listNodes(kubernetes, nodeSelector, 1);
  if (nodes === undefined) {
    return changed ? warn(context, `this user may not check whether a Kubernetes node has the labels ${subject}`) : [];
  }
  if (nodes.length > 0) return [];
  const message = `no Kubernetes node has the labels ${subject}`;
  const fix = "Fix: label the nodes, or correct the option; kubectl get nodes --show-labels lists their labels";
  if (cloud === undefined && changed) return [`${message}. ${fix}`];
  return warn(context, `${message}, so new pods stay pending unless an autoscaler adds one. ${fix}`);
}

/** Only a warning, and only once, because records may be created in other ways. */
async function warnAboutDnsRecords(context: CheckContext): Promise<void> {
  const { kubernetes, inputs } = context;
  const { dnsNames = [] } = inputs;
  const names = dnsNames.filter((name) => isNew(context, "dnsNames", (previous) => previous.includes(name)));
  if (names.length === 0) return;
  const selector = encodeURIComponent("app.kubernetes.io/name=external-dns");
  const found = await unlessForbidden(() => kubernetes.names(`/apis/apps/v1/deployments?labelSelector=${selector}`));
  if (found !== undefined && found.length > 0) return;
  await warn(
    context,
    `${found === undefined ? "this user may not check whether external-dns is installed" : "external-dns was not found"}, ` +
      `and the cluster needs DNS records for ${names.join(", ")}. Fix: install external-dns, or point each name at ` +
      `the address of its Service as soon as it has one (kubectl --namespace ${inputs.namespace} get services)`,
  );
}

/** Kubernetes delegates these former in-tree provisioners to CSI drivers. */
const migratedProvisioners: Readonly<Record<string, string>> = {
  "kubernetes.io/aws-ebs": "ebs.csi.aws.com",
  "kubernetes.io/gce-pd": "pd.csi.storage.gke.io",
  "kubernetes.io/azure-disk": "disk.csi.azure.com",
};

const csiNodeList = z.object({
  items: z.array(z.object({ spec: z.object({ drivers: z.array(z.object({ name: z.string() })).nullish() }) })),
});

/** Provisioners that are not CSI drivers leave no trace in the API, so they are not checked. */
export async function checkCsiDriver(
  context: CheckContext,
  { name, provisioner = "" }: FoundObject,
): Promise<CheckFailure[]> {
  const { kubernetes, inputs, signal } = context;
  const driver = migratedProvisioners[provisioner] ?? provisioner;
  if (!/^[^/]*\bcsi\b[^/]*$/.test(driver)) return [];
  const { namespace, statefulSet = namespace } = inputs;
  const members = await unlessForbidden(() => readStatefulSet(kubernetes, namespace, statefulSet, signal));
  if (members !== undefined && members.status.readyReplicas > 0) return [];
  const installed = await unlessForbidden(async () => {
    const declared = await kubernetes.names("/apis/storage.k8s.io/v1/csidrivers");
    if (declared.includes(driver)) return declared;
    // A CSIDriver object is optional, but a running driver registers on its nodes.
    const { items } = csiNodeList.parse(
      (await kubernetes.get("/apis/storage.k8s.io/v1/csinodes?limit=50")) ?? { items: [] },
    );
    return [...new Set([...declared, ...items.flatMap(({ spec }) => spec.drivers?.map((entry) => entry.name) ?? [])])];
  });
  const subject = `CSI driver ${driver}, which storage class ${name} needs (target.kubernetes.storage_class),`;
  if (installed === undefined) return warn(context, `this user may not check whether ${subject} is installed`);
  if (installed.includes(driver)) return [];
  const reason =
    `${subject} is not installed. Installed drivers: ${installed.toSorted().join(", ") || "none"}. ` +
    `Fix: install it${driver === "ebs.csi.aws.com" ? " (EKS add-on aws-ebs-csi-driver)" : ""}, or use a storage class of an installed driver`;
  return [{ property: "environment", reason }];
}
