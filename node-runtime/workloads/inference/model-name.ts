/** Names of models by Ollama's rules (its types/model/name.go): `[host/][namespace/]model[:tag]`. */

const defaultRegistry = "registry.ollama.ai";
const defaultNamespace = "library";
const defaultTag = "latest";

/** A name in its parts, with those that were left out. */
interface ModelName {
  host: string;
  namespace: string;
  model: string;
  tag: string;
}

const hostPattern = /^[A-Za-z0-9_][A-Za-z0-9_.:-]{0,349}$/;
const namespacePattern = /^[A-Za-z0-9_][A-Za-z0-9_-]{0,79}$/;
const partPattern = /^[A-Za-z0-9_][A-Za-z0-9_.-]{0,79}$/;

/** Reads a name; undefined for one that Ollama would refuse. A scheme before the host (`https://`) is left out. */
export function parseModelName(text: string): ModelName | undefined {
  const slash = text.lastIndexOf("/");
  const colon = text.lastIndexOf(":");
  const path = colon > slash ? text.slice(0, colon) : text;
  const tag = colon > slash ? text.slice(colon + 1) : defaultTag;
  const [front, model] = cutLast(path);
  const [rest, namespace = defaultNamespace] = front === undefined ? [undefined, undefined] : cutLast(front);
  const host = rest?.replace(/^[a-z]+:\/\//i, "") ?? defaultRegistry;
  const valid =
    hostPattern.test(host) && namespacePattern.test(namespace) && partPattern.test(model) && partPattern.test(tag);
  return valid ? { host, namespace, model, tag } : undefined;
}

/**
 * The name as Ollama lists it: with its tag, without the registry and the namespace that are meant where none is said.
 * `llama3` is `llama3:latest`. What isn't a name stays as it is, with a tag.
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

/** What all spellings of one model have in common: Ollama doesn't mind the case. Whatever compares names goes by it. */
export function modelKey(name: string): string {
  return withTag(name).toLowerCase();
}

/** The registry that a pull of the name asks, in small letters; undefined for what isn't a name. */
export function registryOf(name: string): string | undefined {
  return parseModelName(name)?.host.toLowerCase();
}

/** What comes after the last slash, and what before it: undefined where there is none. */
function cutLast(text: string): [front: string | undefined, last: string] {
  const slash = text.lastIndexOf("/");
  return slash === -1 ? [undefined, text] : [text.slice(0, slash), text.slice(slash + 1)];
}
