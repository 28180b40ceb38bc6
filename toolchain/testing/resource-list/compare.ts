/** Checks that components still have their recorded resources. Pure. */
import type { Found } from "./look.ts";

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
  found: Readonly<Record<string, readonly Found[]>>,
  component: string,
): Comparison {
  const isThere = (title: string, old: string) =>
    (found[title] ?? []).some(({ identity, before }) => identity === old || before.includes(old));
  const freshIn = (title: string) =>
    (found[title] ?? []).map(({ identity }) => identity).filter((each) => !recorded[title]?.includes(each));
  const gone = Object.entries(recorded).flatMap(([title, known]) => {
    const missing = known.filter((old) => !isThere(title, old));
    // An alias on the parent also covers its children.
    const parents = missing.map((old) => partsOf(old).types);
    return missing
      .filter((old) => !parents.includes(partsOf(old).parents))
      .map((old) => describe(title, old, successorOf(old, freshIn(title)), component));
  });
  const list = Object.keys(found).map((title) => {
    const known = (recorded[title] ?? []).filter((old) => isThere(title, old));
    return [title, [...known, ...freshIn(title)]] as const;
  });
  return { list: Object.fromEntries(list), gone };
}

/** Formats one line per resource: its name, and its type prefixed with those of its parents. */
export function formatList(list: ResourceList): string {
  const head = [
    "# The resources of every component, by the names that are in people's states. A test holds the kit to them: what is",
    `# missing would be deleted there and made anew. New ones are added by the test, or by: ${writeCommand}`,
  ];
  const parts = Object.entries(list).map(([title, all]) => {
    const lines = all.map((identity) => `  ${partsOf(identity).name} ${partsOf(identity).types}`);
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

function describe(title: string, old: string, successor: string | undefined, component: string): string {
  const { name, type, parents } = partsOf(old);
  const next = successor === undefined ? undefined : partsOf(successor);
  const alias = [
    ...(next === undefined || next.name !== name ? [`name: ${templateOf(name, component)}`] : []),
    ...(next !== undefined && next.type !== type ? [`type: "${type}"`] : []),
    ...(next !== undefined && next.parents !== parents
      ? [`parent: ${parents === "" ? "pulumi.rootStackResource" : `the ${parents}`}`]
      : []),
  ];
  return (
    `${title}: ${name} (${type}) is gone: everybody's would be deleted and made anew. ` +
    `Give its successor${next === undefined ? "" : `, ${next.name} (${next.type}),`} the option aliases: [{ ${alias.join(", ")} }]. ` +
    `If it has to go, say so in the notes of the release, and write the list anew: ${writeCommand}`
  );
}

/** Finds the likely replacement: a new resource with the same name, or else with the same type. */
function successorOf(old: string, fresh: readonly string[]): string | undefined {
  const { name, type } = partsOf(old);
  return (
    fresh.find((identity) => partsOf(identity).name === name) ??
    fresh.find((identity) => partsOf(identity).type === type)
  );
}

/** Formats the name as source code. Resource names start with the component's name. */
function templateOf(name: string, component: string): string {
  return name.startsWith(component) ? `\`\${name}${name.slice(component.length)}\`` : `"${name}"`;
}

function partsOf(identity: string): { name: string; type: string; types: string; parents: string } {
  const [types = "", name = ""] = identity.split("::");
  const all = types.split("$");
  return { name, types, type: all.at(-1) ?? "", parents: all.slice(0, -1).join("$") };
}
