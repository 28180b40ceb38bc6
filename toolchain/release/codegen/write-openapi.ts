/** Writes the OpenAPI documents of the systems that have a workload to docs/: `node toolchain/release/codegen/write-openapi.ts`. */
import { writeFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { configChecksum, readNodeConfig } from "@quorumkit/schema";
import pino from "pino";
import { assemble } from "../../../node-runtime/node/assemble.ts";
import { buildApp } from "../../../node-runtime/api/app.ts";

/** Where the documents are checked in, by their systems. */
export const openApiFiles = {
  coordinator: fileURLToPath(new URL("../../../docs/openapi.json", import.meta.url)),
  ollamamax: fileURLToPath(new URL("../../../docs/openapi-ollamamax.json", import.meta.url)),
};

/** A system whose document is checked in. */
type DescribedSystem = keyof typeof openApiFiles;

export const describedSystems = Object.keys(openApiFiles) as DescribedSystem[];

/** The document as it is checked in. Nothing is opened and nothing listens. */
export async function openApiText(system: DescribedSystem): Promise<string> {
  const { value: config } = readNodeConfig({ system, node: { id: "node-1" } });
  if (config === undefined) throw new Error("the smallest config is not valid");
  const loaded = {
    config,
    credentials: { adminToken: undefined, apiKeys: [] },
    checksum: configChecksum(config),
    warnings: [],
  };
  const node = await assemble(loaded, { log: pino({ level: "silent" }) });
  const app = await buildApp(node.deps);
  try {
    await app.ready();
    return `${JSON.stringify(app.swagger(), null, 2)}\n`;
  } finally {
    node.loop.stop();
    await app.close();
  }
}

if (import.meta.main) {
  for (const system of describedSystems) await writeFile(openApiFiles[system], await openApiText(system));
}
