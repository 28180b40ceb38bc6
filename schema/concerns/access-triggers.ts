/** Recognizes the changes to credentials, permissions and listeners that lock clients out, or let more in. */
import { hash } from "node:crypto";
import type { ClusterSpec } from "../cluster-spec.ts";
import { coversPrefix } from "../kit/covers.ts";
import { toList } from "../kit/entries.ts";
import type { OptionChange, Trigger } from "../kit/impact.ts";
import { hidden, valueAt } from "../kit/problems.ts";
import {
  changed,
  describeItems,
  entryAdded,
  entryRemoved,
  getValues,
  introduced,
  narrowed,
  onlyIf,
  reduced,
  when,
  widened,
} from "../kit/triggers.ts";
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
export const signingKeyRenamed: Trigger = onlyIf(
  "the system is coordinator and `key` is set",
  (change) => getValues(change, "system")[1] === "coordinator" && (change.parents[0] as ApiKey).key !== undefined,
  changed,
);

function parseExpiry(time: unknown): number {
  return typeof time === "string" ? Date.parse(time) : Infinity;
}

export const expiresSooner: Trigger = when(
  "set or moved to an earlier time",
  ({ before, after }) => parseExpiry(after) < parseExpiry(before),
);

export const keyRevoked: Trigger = entryRemoved("revoked", {
  label: "that has not expired",
  matches: (key) => parseExpiry((key as ApiKey).expiresAt) > Date.now(),
});

/** A confined key cannot use the status and admin routes, or the key-value store unless it lists prefixes. */
function isConfined(key: unknown): boolean {
  return ["collections", "filter", "writeFilter"].some((option) => valueAt(key, [option]) !== undefined);
}

export const keyConfined: Trigger = onlyIf(
  "the key has neither `collections` nor a filter",
  ({ parents }) => !isConfined(parents[0]),
  introduced,
);

export const keyUnconfined: Trigger = when(
  "removed, so that the key has neither `collections` nor a filter",
  ({ parents }) => !isConfined(parents[1]),
);

function allowsAllKeys(prefixes: readonly string[], key: unknown): boolean {
  return prefixes.length === 0 && !isConfined(key);
}

export const prefixesNarrowed: Trigger = narrowed(coversPrefix, allowsAllKeys);
export const prefixesWidened: Trigger = widened(coversPrefix, allowsAllKeys);

/** Returns the roles and permissions in `held` that grant something that `other` does not. */
function listExclusive(held: unknown, { rbac }: Security, other: unknown, { rbac: otherRbac }: Security): string[] {
  const others = toList<string>(other);
  return toList<string>(held).filter((name) => {
    const granted = rbac.roles.find((role) => role.name === name)?.permissions ?? [name];
    return !others.includes(name) && !granted.every((permission) => grants(others, otherRbac.roles, permission));
  });
}

/** Compares what the roles and permissions grant, so that replacing `readonly` with `admin` loses nothing. */
export const permissionLost: Trigger = {
  label: "reduced",
  describe: (change) => {
    const [old, now] = getSecurity(change);
    const lost = now.rbac.enabled ? listExclusive(change.before, old, change.after, now) : [];
    return describeItems(`${change.subject} no longer includes`, lost);
  },
};

export const permissionGained: Trigger = {
  label: "extended",
  describe: (change) => {
    const [old, now] = getSecurity(change);
    const gained = old.rbac.enabled ? listExclusive(change.after, now, change.before, old) : [];
    return describeItems(`${change.subject} now includes`, gained);
  },
};

function isHeld(role: unknown, { apiKeys, users }: Security): boolean {
  const held = [...apiKeys.flatMap(({ permissions }) => permissions), ...users.flatMap(({ roles }) => roles)];
  return held.includes(String(valueAt(role, ["name"])));
}

/** Tokens and the keys in a file can have any role. */
function mayBeHeld(role: unknown, change: OptionChange): boolean {
  const [, security] = getSecurity(change);
  const { apiKeysFile, auth, rbac } = security;
  const hasUnknownHolders = apiKeysFile !== undefined || auth.providers.some(({ type }) => type !== "api_key");
  return rbac.enabled && (hasUnknownHolders || isHeld(role, security));
}

export const roleRemoved: Trigger = entryRemoved("removed", { label: "that a client may hold", matches: mayBeHeld });

/** A role takes precedence over the permission with the same name. */
export const permissionShadowed: Trigger = entryAdded("added with the name of a permission", {
  label: "that grants less than a held permission with the same name",
  matches: (role, change) => {
    const { name, permissions } = role as Security["rbac"]["roles"][number];
    const isInUse = getSecurity(change).every((security) => security.rbac.enabled && isHeld(role, security));
    return isInUse && !grants(permissions, [], name);
  },
});

function whileHeld(trigger: Trigger): Trigger {
  return onlyIf("a client may hold the role", (change) => mayBeHeld(change.parents[0], change), trigger);
}

export const roleReduced: Trigger = whileHeld(permissionLost);
export const roleExtended: Trigger = whileHeld(permissionGained);

/** Keys in the default header are accepted without a provider. */
export function isCustomHeader(header: unknown): boolean {
  return String(header).toLowerCase() !== "x-api-key";
}

export const providerRemoved: Trigger = entryRemoved("removed", {
  label: "other than `api_key` with the default header",
  matches: (provider) => valueAt(provider, ["type"]) !== "api_key" || isCustomHeader(valueAt(provider, ["header"])),
});

/** Applies only if clients connect to this section's listener. A load balancer follows a change to the nodes' API. */
export function facingClients(section: "api" | "loadBalancer", trigger: Trigger): Trigger {
  const condition = `clients connect to ${section === "api" ? "the nodes" : "the load balancer"}`;
  return onlyIf(condition, ({ roots }) => roots.every((spec) => clientTlsOf(spec as ClusterSpec) === section), trigger);
}

export const addressMoved: Trigger = when(
  "changed to a specific address",
  ({ after }) => after !== "0.0.0.0" && after !== "::",
);

export const addressExposed: Trigger = when("opened to other hosts", ({ before, after }) => {
  const [wasLocal, isLocal] = [before, after].map((address) => typeof address !== "string" || isLoopback(address));
  return wasLocal === true && isLocal === false;
});

/** A listener on the loopback address accepts only its own names by default, and any other listener accepts all. */
export const hostsNarrowed: Trigger = {
  label: "narrowed while authentication is disabled",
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
