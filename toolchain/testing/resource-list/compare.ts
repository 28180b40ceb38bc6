/** Checks that components still have their recorded resources. Pure. */
import type { ResourceIdentity } from "./identities.ts";

/** Resource identities by variant. */
export type ResourceList = Readonly<Record<string, readonly string[]>>;

/** The command that regenerates the list. */
export const writeCommand = "node toolchain/testing/resource-list/write.ts";

interface Comparison {
  /** The current identities and their former ones, because a state may be older than the last release. */
  list: ResourceList;
  /** One message per removed resource, with the fix. */
  gone: string[];
}

/** Compares recorded and current resources. `component` is the name that every component was given. */
export function compare(
  recorded: ResourceList,
  found: Readonly<Record<string, readonly ResourceIdentity[]>>,
  component: string,
): Comparison {
  const isPresent = (title: string, old: string) =>
    (found[title] ?? []).some(({ identity, before }) => identity === old || before.includes(old));
  const addedIn = (title: string) =>
    (found[title] ?? []).map(({ identity }) => identity).filter((each) => !recorded[title]?.includes(each));
  const gone = Object.entries(recorded).flatMap(([title, known]) => {
    const missing = known.filter((old) => !isPresent(title, old));
    // An alias on the parent also covers its children.
    const parents = missing.map((old) => parseIdentity(old).types);
    return missing
      .filter((old) => !parents.includes(parseIdentity(old).parents))
      .map((old) => describeRemoval(title, old, findSuccessor(old, addedIn(title)), component));
  });
  const list = Object.keys(found).map((title) => {
    const known = (recorded[title] ?? []).filter((old) => isPresent(title, old));
    return [title, [...known, ...addedIn(title)]] as const;
  });
  return { list: Object.fromEntries(list), gone };
}

/** Formats one line per resource: its name, and its type prefixed with those of its parents. */
export function formatList(list: ResourceList): string {
  const head = [
    "# The resources of every component, by their names in users' Pulumi states. A test enforces this list, because a",
    `# renamed resource would be deleted and recreated. The test adds new resources, and so does: ${writeCommand}`,
  ];
  const parts = Object.entries(list).map(([title, all]) => {
    const lines = all.map((identity) => `  ${parseIdentity(identity).name} ${parseIdentity(identity).types}`);
    return [title, ...lines.sort()].join("\n");
  });
  return `${[head.join("\n"), ...parts].join("\n\n")}\n`;
}

/** Reads what {@link formatList} writes. */
export function parseList(text: string): ResourceList {
  const list: Record<string, string[]> = {};
  let current: string[] = [];
  for (const line of text.split("\n").filter((each) => each !== "" && !each.startsWith("#"))) {
    const [name = "", types = ""] = line.trim().split(" ");
    if (line.startsWith("  ")) current.push(`${types}::${name}`);
    else list[line] = current = [];
  }
  return list;
}

function describeRemoval(title: string, old: string, successor: string | undefined, component: string): string {
  const { name, type, parents } = parseIdentity(old);
  const next = successor === undefined ? undefined : parseIdentity(successor);
  const alias = [
    ...(next === undefined || next.name !== name ? [`name: ${formatNameTemplate(name, component)}`] : []),
    ...(next !== undefined && next.type !== type ? [`type: "${type}"`] : []),
    ...(next !== undefined && next.parents !== parents
      ? [`parent: ${parents === "" ? "pulumi.rootStackResource" : `the ${parents}`}`]
      : []),
  ];
  return (
    `${title}: ${name} (${type}) is gone, so existing stacks would delete and recreate it. ` +
    `Give its successor${next === undefined ? "" : `, ${next.name} (${next.type}),`} the option aliases: [{ ${alias.join(", ")} }]. ` +
    `If the removal is intended, add an upgrade note and regenerate the list: ${writeCommand}`
  );
}

/** Finds the likely replacement: a new resource with the same name, or else with the same type. */
function findSuccessor(old: string, added: readonly string[]): string | undefined {
  const { name, type } = parseIdentity(old);
  return (
    added.find((identity) => parseIdentity(identity).name === name) ??
    added.find((identity) => parseIdentity(identity).type === type)
  );
}

/** Formats the name as source code. Resource names start with the component's name. */
function formatNameTemplate(name: string, component: string): string {
  return name.startsWith(component) ? `\`\${name}${name.slice(component.length)}\`` : `"${name}"`;
}

function parseIdentity(identity: string): { name: string; type: string; types: string; parents: string } {
  const [types = "", name = ""] = identity.split("::");
  const all = types.split("$");
  return { name, types, type: all.at(-1) ?? "", parents: all.slice(0, -1).join("$") };
}
