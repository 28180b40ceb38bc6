/** Determines which data a resource stores, and whether deleting the resource deletes that data. Pure. */

/**
 * @typedef {Readonly<Record<string, unknown>>} Properties
 * @typedef {{ type: string, inputs?: Properties | undefined, outputs?: Properties | undefined }} Resource
 *   as in `pulumi stack export` or an engine event; a secret is readable only if it has its `plaintext`
 *
 * @typedef {object} StoredData
 * @property {string} location For messages. Secret parts are masked.
 * @property {"deleted" | "kept" | "unknown"} onDelete What the provider's Delete does. `retainOnDelete` is not considered.
 * @property {string} path Identifies the storage, and may contain secrets. Deleting `a/b` also deletes `a/b/c`.
 * @property {string} [directory] Set if the data is on the host that ran `pulumi up`.
 * @property {{ encrypted: boolean }} [backups] Set for backups.
 */

/**
 * @param {Resource} resource
 * @returns {StoredData[] | undefined} empty if the resource stores no data, undefined if that is not known
 */
export function storedData({ type, inputs, outputs }) {
  // Providers delete by the outputs, which also reflect a refresh.
  const properties = { ...inputs, ...outputs };
  /** @type {Reader} */
  const read = (...path) => readProperty(properties, path);
  switch (type) {
    case "quorumkit:host:NodeProcess":
      return nodeData(read);
    case "quorumkit:host:NodeUnit":
      return nodeData(read, read("host"));
    case "quorumkit:host:ServiceUnit":
      if (read("dataDirectory").value === undefined) return [];
      return [{ ...directory(read("dataDirectory"), read("host")), onDelete: outcome(read("keepData"), true, false) }];
    case "quorumkit:host:NodeConfigFile":
      // The default backup directory of a container is a volume, which is a resource of its own.
      return backups(read, (path) => (path.value === defaultBackupDirectory(read).value ? undefined : directory(path)));
    case "quorumkit:kubernetes:MembersBefore":
      return backups(read, () => undefined);
    case "docker:index/volume:Volume":
      return [{ ...named("Docker volume", "docker", read("name")), onDelete: "deleted" }];
    case "aws:s3/bucket:Bucket":
      return [{ ...named("S3 bucket", "s3", read("bucket")), onDelete: "deleted" }];
    case "kubernetes:core/v1:Namespace": {
      const { location, path } = named("Kubernetes namespace", "kubernetes", read("metadata", "name"));
      return [{ location: `${location}, with everything in it`, path, onDelete: "deleted" }];
    }
    case "kubernetes:core/v1:PersistentVolume":
      return [{ ...named("PersistentVolume", "persistent-volume", read("metadata", "name")), onDelete: "deleted" }];
    case "kubernetes:core/v1:PersistentVolumeClaim":
      return [{ ...namespaced("PersistentVolumeClaim", read), onDelete: "deleted" }];
    case "kubernetes:apps/v1:StatefulSet": {
      if (read("spec", "volumeClaimTemplates", "0").value === undefined) return [];
      const policy = read("spec", "persistentVolumeClaimRetentionPolicy", "whenDeleted");
      const onDelete = outcome(policy, "Retain", "Delete");
      return [{ ...namespaced("the PersistentVolumeClaims of StatefulSet", read), onDelete }];
    }
    default:
      return statelessKinds.includes(typeToKind(type)) ? [] : undefined;
  }
}

/**
 * @param {string} provider
 * @param {string} kinds separated by spaces
 * @returns {string[]}
 */
export const qualifyKinds = (provider, kinds) => kinds.split(" ").map((kind) => `${provider}:${kind}`);

/**
 * @param {string} type `docker:index/container:Container`
 * @returns {string} `docker:Container`
 */
export function typeToKind(type) {
  const [provider = "", , kind = type] = type.split(":");
  return `${provider}:${kind}`;
}

/** Checks, credentials and config: the kinds that neither store data nor serve requests. Previews rate them as harmless. */
export const auxiliaryKinds = [
  ...qualifyKinds(
    "quorumkit",
    "BootstrapCheck ClusterCertificates ClusterMembers ClusterPlace ClusterPreflight DockerHost",
  ),
  ...qualifyKinds(
    "quorumkit",
    "EndpointReady FixedOptions ImagePreflight LeaderLast MembersReady NodeReady RandomToken",
  ),
  ...qualifyKinds("quorumkit", "ClusterIdentity IdentityConfirmation WorkloadPreflight"),
  ...qualifyKinds("quorumkit", "BalancerTrust HostPreflight PushedImages ServiceAddress ServiceFiles ServiceReady"),
  ...qualifyKinds(
    "kubernetes",
    "Certificate ConfigMap CronJob HorizontalPodAutoscaler NetworkPolicy PodDisruptionBudget",
  ),
  ...qualifyKinds("kubernetes", "PodMonitor PrometheusRule Secret ServiceAccount ServiceMonitor VerticalPodAutoscaler"),
  ...qualifyKinds("kubernetes", "ValidatingAdmissionPolicy ValidatingAdmissionPolicyBinding"),
  "docker:RemoteImage",
];

/** The kinds that store no data when quorumkit creates them. */
const statelessKinds = [
  ...auxiliaryKinds,
  "quorumkit:DriftRepair",
  ...qualifyKinds("docker", "Container Network"),
  ...qualifyKinds("kubernetes", "Deployment HTTPRoute Ingress Service"),
  ...qualifyKinds("aws", "HealthCheck Record"),
];

/**
 * A process or a systemd unit.
 * @param {Reader} read
 * @param {Property} [host]
 * @returns {StoredData[]}
 */
function nodeData(read, host) {
  // The output stays readable when the config is secret.
  const output = read("dataDirectory");
  const data = directory(output.value === undefined ? read("config", "storage", "data_dir") : output, host);
  return [
    { ...data, onDelete: outcome(read("keepData"), true, false) },
    ...backups(read, (path) => directory(path, host)),
  ];
}

/**
 * The backups that a node config names. No resource that has a node config deletes them.
 * @param {Reader} read
 * @param {(path: Property) => Storage | undefined} locate
 * @returns {StoredData[]}
 */
function backups(read, locate) {
  if (read("config", "backup", "enabled").value !== true) return [];
  const option = (/** @type {string} */ name) => read("config", "backup", "storage", name);
  const path = option("path").value === undefined ? defaultBackupDirectory(read) : option("path");
  const storage = option("type").value === "s3" ? named("S3 bucket", "s3", option("bucket")) : locate(path);
  if (storage === undefined) return [];
  const encrypted = option("encryption").value !== false;
  return [{ ...storage, location: `${storage.location} (backups)`, onDelete: "kept", backups: { encrypted } }];
}

/**
 * @param {Reader} read
 * @returns {Property}
 */
function defaultBackupDirectory(read) {
  const { value, secret } = read("config", "storage", "data_dir");
  return { value: typeof value === "string" ? `${value.replace(/\/+$/, "")}-backups` : value, secret };
}

/**
 * For an option whose default keeps the data.
 * @param {Property} option
 * @param {unknown} keeps
 * @param {unknown} deletes
 * @returns {StoredData["onDelete"]}
 */
function outcome({ value }, keeps, deletes) {
  if (value === undefined || value === keeps) return "kept";
  return value === deletes ? "deleted" : "unknown";
}

/** @typedef {Pick<StoredData, "location" | "path" | "directory">} Storage */

/**
 * @param {Property} path
 * @param {Property} [host]
 * @returns {Storage}
 */
function directory(path, host) {
  const name = String(path.value).replace(/\/+$/, "");
  if (host !== undefined) return { location: `${mask(path)} on ${mask(host)}`, path: `ssh/${host.value}${name}` };
  return { location: mask(path), path: `local${name}`, ...(typeof path.value === "string" && { directory: name }) };
}

/**
 * @param {string} kind
 * @param {string} root
 * @param {Property[]} names
 * @returns {Storage}
 */
function named(kind, root, ...names) {
  return {
    location: `${kind} ${names.map(mask).join("/")}`,
    path: [root, ...names.map(({ value }) => value)].join("/"),
  };
}

/**
 * @param {string} kind
 * @param {Reader} read
 * @returns {Storage}
 */
function namespaced(kind, read) {
  const { location, path } = named(kind, "kubernetes", read("metadata", "namespace"), read("metadata", "name"));
  return { location, path: `${path}/${kind}` };
}

/**
 * @typedef {{ value: unknown, secret: boolean }} Property `value` is undefined if absent, and null if unreadable
 * @typedef {(...path: string[]) => Property} Reader
 */

/** The key that marks a secret in Pulumi's state. */
const signatureKey = "4dabf18193072939515e22adb298388d";

/**
 * @param {any} value
 * @param {readonly string[]} path
 * @returns {Property}
 */
export function readProperty(value, path, secret = false) {
  if (value === undefined || value === null) return { value: undefined, secret };
  if (typeof value === "object" && signatureKey in value) {
    if (typeof value.plaintext !== "string") return { value: null, secret: true };
    return readProperty(JSON.parse(value.plaintext), path, true);
  }
  const [key, ...rest] = path;
  if (key === undefined) return { value, secret };
  // A preview replaces a secret or unknown object with a string.
  return typeof value === "object" ? readProperty(value[key], rest, secret) : { value: null, secret };
}

/** @param {Property} property */
function mask({ value, secret }) {
  if (secret) return "[secret]";
  return typeof value === "string" ? value : "[unknown]";
}
