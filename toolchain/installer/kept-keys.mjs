/** What `stop` leaves in the state, so that `start` serves the same data to the same clients. Pure. */
import { assessDeletion, isManaged, parseUrn } from "./deletion.mjs";
import { auxiliaryKinds, typeToKind } from "./stored-data.mjs";

/** @typedef {import("./deletion.mjs").StateResource} StateResource */

const keyKinds = ["quorumkit:RandomToken", "quorumkit:ClusterCertificates", "quorumkit:ClusterIdentity"];

/** @param {StateResource} resource */
const isKey = ({ type }) => keyKinds.includes(typeToKind(type));

/**
 * Selects the keys and the identity of each cluster that keeps its data, with all that they depend on. A cluster is left out if
 * that would keep something running, such as a virtual machine whose address is in the spec.
 * @param {readonly StateResource[]} resources
 * @returns {Set<string>} URNs
 */
export function selectKeptResources(resources) {
  const kept = [...Map.groupBy(resources.filter(isKey), ({ parent }) => parent)].flatMap(([cluster, keys]) => {
    const children = resources.filter(({ parent }) => parent === cluster);
    const { deleted, kept: data } = assessDeletion(children, () => true);
    const isStopped = children.every(isIdle);
    if (deleted.length > 0 || (data.length === 0 && !isStopped)) return [];
    const needed = addDependencies(keys, resources);
    return needed.every(isIdle) ? needed : [];
  });
  return new Set(kept.map(({ urn }) => urn));
}

/**
 * Whether leaving the resource in the state leaves nothing behind that `stop` would remove, other than a cluster's records.
 * @param {StateResource} resource
 */
function isIdle(resource) {
  const isCheck = resource.type.startsWith("quorumkit:") && auxiliaryKinds.includes(typeToKind(resource.type));
  return !isManaged(resource) || isCheck || resource.retainOnDelete === true;
}

/**
 * @param {readonly StateResource[]} roots
 * @param {readonly StateResource[]} resources
 */
function addDependencies(roots, resources) {
  const found = new Set(roots);
  for (const { parent, provider, dependencies = [] } of found) {
    // A provider reference is a URN and an ID.
    const urns = [parent, provider?.replace(/::[^:]*$/, ""), ...dependencies];
    for (const resource of resources) if (urns.includes(resource.urn)) found.add(resource);
  }
  return [...found];
}

/**
 * @param {readonly StateResource[]} resources the state before `stop`
 * @param {ReadonlySet<string>} kept
 * @param {boolean} isAsked whether the user has asked to delete the keys
 * @returns {string} lines that follow the report of `stop`
 */
export function describeKeys(resources, kept, isAsked) {
  const deleted = resources.filter((resource) => isKey(resource) && !kept.has(resource.urn));
  const clusters = new Set(deleted.map(({ parent = "" }) => parseUrn(parent).name));
  const lines = [
    kept.size > 0 &&
      "The state keeps the generated keys. To remove the stack or its data, stop it with --delete-keys first.",
    clusters.size > 0 &&
      !isAsked &&
      `The generated keys of ${[...clusters].join(", ")} were deleted: clients need new ones after a start.`,
  ];
  return lines.flatMap((line) => (line ? [`\n${line}`] : [])).join("");
}
