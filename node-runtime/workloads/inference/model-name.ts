/** Model names according to Ollama's rules (types/model/name.go): `[host/][namespace/]model[:tag]`. */

const defaultRegistry = "registry.ollama.ai";
const defaultNamespace = "library";
const defaultTag = "latest";

/** A parsed name, with defaults for omitted parts. */
interface ModelName {
  host: string;
  namespace: string;
  model: string;
  tag: string;
}

const hostPattern = /^[A-Za-z0-9_][A-Za-z0-9_.:-]{0,349}$/;
const namespacePattern = /^[A-Za-z0-9_][A-Za-z0-9_-]{0,79}$/;
const partPattern = /^[A-Za-z0-9_][A-Za-z0-9_.-]{0,79}$/;

/** Parses a name, ignoring a scheme (`https://`) before the host. Returns undefined if Ollama would reject it. */
export function parseModelName(text: string): ModelName | undefined {
  const slash = text.lastIndexOf("/");
  const colon = text.lastIndexOf(":");
  const path = colon > slash ? text.slice(0, colon) : text;
  const tag = colon > slash ? text.slice(colon + 1) : defaultTag;
  const [front, model] = splitAtLastSlash(path);
  const [rest, namespace = defaultNamespace] = front === undefined ? [undefined, undefined] : splitAtLastSlash(front);
  const host = rest?.replace(/^[a-z]+:\/\//i, "") ?? defaultRegistry;
  const valid =
    hostPattern.test(host) && namespacePattern.test(namespace) && partPattern.test(model) && partPattern.test(tag);
  return valid ? { host, namespace, model, tag } : undefined;
}

/**
 * Returns the name as Ollama lists it: with a tag, and without the default registry and namespace. `llama3` becomes
 * `llama3:latest`. An invalid name only gets a tag.
 */
export function withTag(name: string): string {
  const slash = name.lastIndexOf("/");
  if (slash === -1) return name.includes(":") ? name : `${name}:${defaultTag}`;
  const parts = parseModelName(name);
  if (parts === undefined) return name.lastIndexOf(":") > slash ? name : `${name}:${defaultTag}`;
  const { host, namespace, model, tag } = parts;
  if (host.toLowerCase() !== defaultRegistry) return `${host}/${namespace}/${model}:${tag}`;
  return namespace.toLowerCase() === defaultNamespace ? `${model}:${tag}` : `${namespace}/${model}:${tag}`;
}

/** Returns the canonical form of a name, which all comparisons must use. Ollama ignores case. */
export function modelKey(name: string): string {
  return withTag(name).toLowerCase();
}

/** Current Ollama versions read `:local` as "not the cloud model of that name". For older ones it is an ordinary tag. */
export function withoutLocalSuffix(name: string, catalog: { served(model: string): unknown }): string {
  return /:local$/i.test(name) && catalog.served(name) === undefined ? name.slice(0, -":local".length) : name;
}

/** Returns the lowercase registry host of a name, or undefined if the name is invalid. */
export function getRegistry(name: string): string | undefined {
  return parseModelName(name)?.host.toLowerCase();
}

/** Splits at the last slash. The front is undefined if there is no slash. */
function splitAtLastSlash(text: string): [front: string | undefined, last: string] {
  const slash = text.lastIndexOf("/");
  return slash === -1 ? [undefined, text] : [text.slice(0, slash), text.slice(slash + 1)];
}
