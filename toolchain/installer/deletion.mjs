/** Determines what deleting resources of a stack destroys, keeps and leaves running. */
import { existsSync } from "node:fs";
import { storedData } from "./stored-data.mjs";

/**
 * @typedef {import("./stored-data.mjs").StoredData} StoredData
 * @typedef {import("./stored-data.mjs").Resource & { urn: string, id?: string, parent?: string, custom?: boolean,
 * external?: boolean, protect?: boolean, retainOnDelete?: boolean, deletedWith?: string, delete?: boolean,
 * dependencies?: string[], provider?: string }} StateResource
 *
 * @typedef {object} Impact
 * @property {{ location: string, directory?: string, advice?: string }[]} deleted
 * @property {string[]} kept Locations that no resource of quorumkit deletes.
 * @property {string[]} foreign Deleted resources that quorumkit does not own.
 * @property {string[]} unknown Outcomes that the state does not show, with the reason.
 * @property {string[]} unmanaged Resources that are only removed from the state.
 */

/** The types that run something. */
export const workloadTypes = /:(?:NodeProcess|NodeUnit|ServiceUnit|Container|StatefulSet|Deployment|CronJob)$/;

/**
 * Call it before the deletion: it checks which directories exist.
 * @param {readonly StateResource[]} resources those to be deleted
 * @returns {Impact}
 */
export function assessDeletion(resources, exists = existsSync) {
  const managed = resources.filter(isManaged);
  const removed = managed.filter(({ retainOnDelete }) => !retainOnDelete);
  const all = managed.flatMap((resource) => (storedData(resource) ?? []).map((data) => withOptions(data, resource)));
  const isMissing = (/** @type {StoredData} */ { directory }) => directory !== undefined && !exists(directory);
  // Deleting a namespace, bucket or directory deletes its content, retained or not.
  const deletedPaths = all.filter(({ onDelete }) => onDelete === "deleted").map(({ path }) => `${path}/`);
  const isDeleted = (/** @type {StoredData} */ { path }) => deletedPaths.some((outer) => `${path}/`.startsWith(outer));
  const present = all.filter((data) => !isMissing(data));
  const deleted = present.filter(isDeleted);
  const kept = present.filter(
    (data) => data.onDelete === "kept" && !isDeleted(data) && !data.resource.type.endsWith(":Namespace"),
  );
  const retained = managed.filter(
    (resource) => resource.retainOnDelete && !deleted.some((data) => data.resource === resource),
  );
  return {
    deleted: [
      ...distinct(deleted).map(({ location, directory }) => ({ location, ...(directory && { directory }) })),
      ...removed.flatMap((resource) => lostBackupPassword(resource, kept)),
    ],
    kept: distinct(kept.filter(({ resource }) => isOwned(resource))).map(({ location }) => location),
    foreign: removed.filter((resource) => !isOwned(resource)).map(describeResource),
    unknown: [
      ...all
        .filter((data) => isMissing(data) && data.backups === undefined)
        .map(
          ({ location }) => `${location} is not on this host. If it is on a different host, its node is not stopped.`,
        ),
      ...removed.filter(isOwned).flatMap(describeUncertainty),
    ],
    unmanaged: retained.filter((each) => workloadTypes.test(each.type) || !isOwned(each)).map(describeResource),
  };
}

/**
 * Whether the operator has to be asked.
 * @param {Impact} impact
 */
export function isDestructive({ deleted, foreign, unknown }) {
  return deleted.length + foreign.length + unknown.length > 0;
}

/** @param {Pick<StateResource, "urn" | "type">} resource */
export function describeResource({ urn, type }) {
  return `${parseUrn(urn).name} (${type})`;
}

/**
 * Components, providers and resources that were only read have nothing to delete.
 * @param {StateResource} resource
 */
export function isManaged({ custom, external, type }) {
  return custom === true && external !== true && !type.startsWith("pulumi:providers:");
}

/**
 * A program may also give its own resources a component as their parent.
 *
 * @param {Pick<StateResource, "urn" | "type" | "parent">} resource
 */
export function isOwned({ urn, type, parent = "" }) {
  const isChild = /(?:^|\$)quorumkit:[^$]*$/.test(parent.split("::")[2] ?? "");
  return type.startsWith("quorumkit:") || (isChild && parseUrn(urn).name.startsWith(`${parseUrn(parent).name}-`));
}

/**
 * @param {StoredData} data
 * @param {StateResource} resource
 * @returns {StoredData & { resource: StateResource }}
 */
function withOptions(data, resource) {
  if (resource.retainOnDelete) return { ...data, resource, onDelete: "kept" };
  return { ...data, resource, onDelete: resource.deletedWith ? "unknown" : data.onDelete };
}

/**
 * @param {StateResource} resource
 * @returns {string[]}
 */
function describeUncertainty(resource) {
  const name = describeResource(resource);
  if (resource.deletedWith)
    return [`${name} is deleted with ${parseUrn(resource.deletedWith).name}, not by its provider.`];
  const isKnown = storedData(resource)?.every(({ onDelete }) => onDelete !== "unknown");
  return isKnown ? [] : [`Deleting ${name} may delete data.`];
}

/**
 * Nodes keep a copy of the generated password in their data directory, so it is lost only together with the data.
 * @param {StateResource} token
 * @param {readonly (StoredData & { resource: StateResource })[]} kept
 */
function lostBackupPassword({ urn, type, parent, inputs }, kept) {
  const isGenerated = type === "quorumkit:security:RandomToken" && inputs?.given === undefined;
  if (!isGenerated || !urn.endsWith("-backup-password")) return [];
  const ofCluster = kept.filter(({ resource }) => resource.parent === parent);
  if (ofCluster.length === 0 || !ofCluster.every(({ backups }) => backups?.encrypted)) return [];
  const location = `the generated password ${parseUrn(urn).name}, which is needed to restore the remaining backups`;
  return [{ location, advice: "Save it first: `pulumi stack export --show-secrets` shows it." }];
}

/**
 * Members share their backup location.
 * @template {StoredData} Data
 * @param {readonly Data[]} data
 * @returns {Data[]}
 */
function distinct(data) {
  return [...new Map(data.map((each) => [`${each.path} ${each.location}`, each])).values()];
}

/**
 * @param {string} urn
 * @returns {{ type: string, name: string }}
 */
export function parseUrn(urn) {
  const [, , types = "", ...name] = urn.split("::");
  return { type: types.split("$").at(-1) ?? "", name: name.join("::") };
}
