/** Recognizes the changes to credentials, permissions and listeners that lock clients out. Pure. */
import { hash } from "node:crypto";
import type { ClusterSpec } from "../cluster-spec.ts";
import { coversPrefix } from "../kit/covers.ts";
import { toList } from "../kit/entries.ts";
import type { OptionChange, Trigger } from "../kit/impact.ts";
import { hidden, valueAt } from "../kit/problems.ts";
import { describeItems, entryRemoved, getValues, narrowed, onlyIf, reduced, when } from "../kit/triggers.ts";
import type { NodeConfig } from "../node-config.ts";
import { grants } from "../permissions.ts";
import { clientTlsOf } from "../reach.ts";
import { isLoopback } from "./loopback.ts";

type Security = NodeConfig["security"];
type ApiKey = Security["apiKeys"][number];

function getSecurity(change: OptionChange): [Security, Security] {
  return getValues(change, "security") as [Security, Security];
}

/** Returns the hash of an API key. Undefined if the key is masked, or has not been generated yet. */
export function identifyKey(entry: unknown): string | undefined {
  const { key, keyHash } = entry as ApiKey;
  if (key === hidden || keyHash === hidden) return undefined;
  if (key !== undefined) return hash("sha256", key);
  return keyHash === undefined || /^0+$/.test(keyHash) ? undefined : keyHash.toLowerCase();
}

/** Replacing a key with its hash changes nothing for its clients. */
export const keyReplaced: Trigger = when("changed or removed", ({ before, parents }) => {
  const [old, now] = parents.map(identifyKey);
  return before !== undefined && old !== now;
});

/** SQS clients can use a key's name as their access key ID. */
export const signingKeyRenamed: Trigger = when(
  "changed",
  (change) => getValues(change, "system")[1] === "coordinator" && (change.parents[0] as ApiKey).key !== undefined,
);

export const expiresSooner: Trigger = when("set or moved to an earlier time", ({ before, after }) => {
  const [old = 0, now = 0] = [before, after].map((time) => (typeof time === "string" ? Date.parse(time) : Infinity));
  return now < old;
});

/** A key with collections or a filter has no access to the key-value store unless it lists prefixes. */
export const prefixesNarrowed: Trigger = {
  label: "narrowed",
  describe: (change) => {
    const isConfined = change.parents.some(
      (key) => (valueAt(key, ["collections"]) ?? valueAt(key, ["filter"])) !== undefined,
    );
    return (isConfined ? reduced(coversPrefix) : narrowed(coversPrefix)).describe(change);
  },
};

/** Compares what the roles and permissions grant, so that replacing `readonly` with `admin` loses nothing. */
export const permissionLost: Trigger = {
  label: "reduced",
  describe: (change) => {
    const [{ rbac: old }, { rbac: now }] = getSecurity(change);
    const after = toList<string>(change.after);
    const isLost = (name: string): boolean => {
      const granted = old.roles.find((role) => role.name === name)?.permissions ?? [name];
      return !after.includes(name) && !granted.every((permission) => grants(after, now.roles, permission));
    };
    const lost = now.enabled ? toList<string>(change.before).filter(isLost) : [];
    return describeItems(`${change.subject} no longer includes`, lost);
  },
};

/** Tokens and the keys in a file can have any role. */
function mayBeHeld(role: unknown, change: OptionChange): boolean {
  const [, { apiKeys, apiKeysFile, users, auth, rbac }] = getSecurity(change);
  const held = [...apiKeys.flatMap(({ permissions }) => permissions), ...users.flatMap(({ roles }) => roles)];
  const hasUnknownHolders = apiKeysFile !== undefined || auth.providers.some(({ type }) => type !== "api_key");
  return rbac.enabled && (hasUnknownHolders || held.includes(String(valueAt(role, ["name"]))));
}

export const roleRemoved: Trigger = entryRemoved("removed", mayBeHeld);

export const roleReduced: Trigger = onlyIf((change) => mayBeHeld(change.parents[0], change), permissionLost);

/** Keys in the default header are accepted without a provider. */
export function isCustomHeader(header: unknown): boolean {
  return String(header).toLowerCase() !== "x-api-key";
}

export const providerRemoved: Trigger = entryRemoved(
  "removed",
  (provider) => valueAt(provider, ["type"]) !== "api_key" || isCustomHeader(valueAt(provider, ["header"])),
);

/** Applies only if clients connect to this section's listener. A load balancer follows a change to the nodes' API. */
export function facingClients(section: "api" | "loadBalancer", trigger: Trigger): Trigger {
  return onlyIf(({ roots }) => roots.every((spec) => clientTlsOf(spec as ClusterSpec) === section), trigger);
}

export const addressMoved: Trigger = when("changed", ({ after }) => after !== "0.0.0.0" && after !== "::");

export const addressExposed: Trigger = when("opened to other hosts", ({ before, after }) => {
  const [wasLocal, isLocal] = [before, after].map((address) => typeof address !== "string" || isLoopback(address));
  return wasLocal === true && isLocal === false;
});

/** A listener on the loopback address accepts only its own names by default, and any other listener accepts all. */
export const hostsNarrowed: Trigger = {
  label: "narrowed",
  describe: (change) => {
    const [, { auth }] = getSecurity(change);
    const isLocal = isLoopback(String(getValues(change, "api.host")[1]));
    return auth.enabled ? undefined : (isLocal ? reduced() : narrowed()).describe(change);
  },
};

/** Whether access depends on the client's address, which a proxy that is not trusted hides. */
export function filtersAddresses(change: OptionChange): boolean {
  const [, { clientNetworks, apiKeys }] = getSecurity(change);
  const adminNetworks = toList(getValues(change, "loadBalancer.access.adminNetworks")[1]);
  return [clientNetworks, adminNetworks, ...apiKeys.map(({ ipAllowlist }) => ipAllowlist)].flat().length > 0;
}
