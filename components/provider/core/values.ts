/** Converts property values between the engine and a handler: unwraps incoming secrets and wraps outgoing ones. */
import type { Properties } from "./handler.ts";

/** Marks wrapped values in Pulumi's wire format. */
export const signatureKey = "4dabf18193072939515e22adb298388d";
export const secretSignature = "1b47061264138c4ac30d75fd1eb44270";
const outputSignature = "d0e6a833031e9bbcd3f4e8bde6ca49a4";

/** The sentinel for a value that is unknown until the update. */
export const unknownValue = "04da6b54-80e4-46f7-96ec-b56ff0331ba9";

export interface Unwrapped {
  properties: Properties;
  /** Names of properties that are or contain a secret. */
  secrets: Set<string>;
  /** Names of properties that are or contain an unknown value. */
  unknowns: Set<string>;
}

export function unwrap(values: Readonly<Record<string, unknown>>): Unwrapped {
  const secrets = new Set<string>();
  const unknowns = new Set<string>();
  const unwrapValue = (name: string, value: unknown): unknown => {
    if (value === unknownValue) unknowns.add(name);
    if (Array.isArray(value)) return value.map((item) => unwrapValue(name, item));
    if (typeof value !== "object" || value === null) return value;
    const map = value as Record<string, unknown>;
    if (map[signatureKey] === secretSignature) {
      secrets.add(name);
      return unwrapValue(name, map["value"]);
    }
    return Object.fromEntries(Object.entries(map).map(([key, item]) => [key, unwrapValue(name, item)]));
  };
  const properties = Object.fromEntries(
    Object.entries(values)
      .map(([name, value]) => [name, unwrapValue(name, value)] as const)
      // An Output that resolved to undefined arrives as null.
      .filter(([, value]) => value !== null),
  );
  return { properties, secrets, unknowns };
}

/** Wraps the named properties as secrets. Omits undefined values, which the wire format cannot represent. */
export function wrap(properties: Properties, secrets: Iterable<string>): Record<string, unknown> {
  const names = new Set(secrets);
  return Object.fromEntries(
    Object.entries(properties)
      .filter(([, value]) => value !== undefined)
      .map(([name, value]) => [
        name,
        names.has(name) ? { [signatureKey]: secretSignature, value: omitUndefined(value) } : omitUndefined(value),
      ]),
  );
}

/**
 * Prepares a component's args for Pulumi's SDK: an Output for each value that is secret, unknown or has dependencies, and
 * plain values for the rest. The SDK would turn a whole top-level arg into an Output if it contains a wrapped secret.
 */
export function toOutputValues(value: unknown): unknown {
  if (value === unknownValue) return { [signatureKey]: outputSignature };
  if (Array.isArray(value)) return value.map(toOutputValues);
  if (typeof value !== "object" || value === null) return value;
  const map = Object.fromEntries(Object.entries(value).map(([key, item]) => [key, toOutputValues(item)]));
  if (map[signatureKey] === secretSignature) return { ...map, [signatureKey]: outputSignature, secret: true };
  const isPlain = "value" in map && map["secret"] !== true && collectStrings(map["dependencies"]).length === 0;
  return map[signatureKey] === outputSignature && isPlain ? map["value"] : map;
}

export function collectStrings(value: unknown): string[] {
  if (typeof value === "string") return [value];
  return typeof value === "object" && value !== null ? Object.values(value).flatMap(collectStrings) : [];
}

/**
 * Returns a function that redacts changed secret values from messages. Pulumi only redacts exact matches of the secrets in
 * the current config, not previous, escaped or truncated values.
 */
export function createSecretRedactor(old: Unwrapped, news: Unwrapped): (message: string) => string {
  const getStrings = ({ properties }: Unwrapped, names: Iterable<string>) =>
    new Set([...names].flatMap((name) => collectStrings(properties[name])));
  const names = [...old.secrets, ...news.secrets];
  const before = getStrings(old, names);
  const after = getStrings(news, names);
  const changed = [
    ...[...getStrings(old, old.secrets)].filter((text) => !after.has(text)),
    ...[...getStrings(news, news.secrets)].filter((text) => !before.has(text)),
  ].sort((a, b) => b.length - a.length);
  const quoted = changed.map((text) => JSON.stringify(text));
  return (message) =>
    [...quoted, ...changed.filter((text) => text.length >= 4)]
      .reduce((text, secret) => text.replaceAll(secret, "[secret]"), message)
      .replace(/("(?:[^"…\\]|\\.)*?)\\?…/g, (truncated, start: string) =>
        quoted.some((text) => text.startsWith(start)) ? "[secret]" : truncated,
      );
}

function omitUndefined(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(omitUndefined);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value)
      .filter(([, item]) => item !== undefined)
      .map(([key, item]) => [key, omitUndefined(item)]),
  );
}
