/** Generates the SBOM of an image. The output is deterministic. */
import { createHash } from "node:crypto";
import type { DebianPackage } from "../debian-packages.ts";
import { packageUrl, specVersion, type Bom, type Component, type Inventory } from "./cyclonedx.ts";

interface BomRequest {
  image: { name: string; version: string };
  time: Date;
  inventories: readonly Inventory[];
}

/** Returns the document as JSON, in a fixed order. */
export function formatBom({ image, time, inventories }: BomRequest): string {
  const { components, dependencies } = mergeInventories(inventories);
  const subject: Component = {
    type: "container",
    "bom-ref": `${image.name}:${image.version}`,
    name: image.name,
    version: image.version,
  };
  const needed = new Set(dependencies.flatMap(({ dependsOn }) => dependsOn));
  const topLevel = components.map((component) => component["bom-ref"]).filter((ref) => !needed.has(ref));
  const bom: Bom = {
    $schema: `http://cyclonedx.org/schema/bom-${specVersion}.schema.json`,
    bomFormat: "CycloneDX",
    specVersion,
    serialNumber: `urn:uuid:${hashToUuid(JSON.stringify([subject, components, dependencies]))}`,
    version: 1,
    metadata: {
      timestamp: time.toISOString(),
      lifecycles: [{ phase: "build" }],
      tools: {
        components: [
          { type: "application", "bom-ref": "quorumkit-images", name: "quorumkit-images", version: image.version },
        ],
      },
      component: subject,
    },
    components,
    dependencies: [{ ref: subject["bom-ref"], dependsOn: topLevel.sort() }, ...dependencies],
  };
  return `${JSON.stringify(bom, null, 2)}\n`;
}

/** Merges inventories in a fixed order, and removes duplicate components. */
export function mergeInventories(inventories: readonly Inventory[]): Inventory {
  const components = new Map<string, Component>();
  for (const component of inventories.flatMap((inventory) => inventory.components)) {
    components.set(component["bom-ref"], component);
  }
  const dependencies = inventories.flatMap((inventory) => inventory.dependencies);
  return {
    components: sortedBy([...components.values()], (component) => component["bom-ref"]),
    dependencies: sortedBy([...new Map(dependencies.map((entry) => [entry.ref, entry])).values()], ({ ref }) => ref),
  };
}

/**
 * Returns the inventory of an image's Debian packages.
 * @param release the content of its os-release
 */
export function describeDebian(release: string, packages: readonly DebianPackage[]): Inventory {
  const value = (key: string) => new RegExp(`^${key}="?([^"\\n]*)`, "m").exec(release)?.[1] ?? "";
  const id = value("ID");
  const version = value("VERSION_ID");
  const system: Component = {
    type: "operating-system",
    "bom-ref": `os:${id}-${version}`,
    name: id,
    version,
    description: value("PRETTY_NAME"),
  };
  const libraries = packages.map((entry): Component => {
    const { name, architecture, source } = entry;
    const upstream =
      source.name === name && source.version === entry.version ? {} : { upstream: formatUpstream(entry) };
    const qualifiers = { arch: architecture, distro: `${id}-${version}`, ...upstream };
    const purl = packageUrl("deb", `${id}/${name}`, entry.version, qualifiers);
    return { type: "library", "bom-ref": purl, name, version: entry.version, purl };
  });
  return {
    components: [system, ...libraries],
    dependencies: [{ ref: system["bom-ref"], dependsOn: libraries.map((library) => library["bom-ref"]).sort() }],
  };
}

function formatUpstream({ version, source }: DebianPackage): string {
  return source.version === version ? source.name : `${source.name}@${source.version}`;
}

function sortedBy<Item>(items: readonly Item[], key: (item: Item) => string): Item[] {
  return items.toSorted((a, b) => (key(a) < key(b) ? -1 : 1));
}

/** Derives a version 8 UUID (RFC 9562) from a hash of the text. */
function hashToUuid(text: string): string {
  const hex = createHash("sha256").update(text).digest("hex");
  const variant = ((parseInt(hex.charAt(16), 16) & 0x3) | 0x8).toString(16);
  return [
    hex.slice(0, 8),
    hex.slice(8, 12),
    `8${hex.slice(13, 16)}`,
    `${variant}${hex.slice(17, 20)}`,
    hex.slice(20, 32),
  ].join("-");
}
