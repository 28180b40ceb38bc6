/** Writes the OpenAPI documents of the systems that have a workload to docs/: `node toolchain/release/codegen/write-openapi.ts`. */
import { writeFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { configChecksum, readNodeConfig, type SystemName, systemNames } from "@quorumkit/schema";
import { getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import pino from "pino";
import { assemble } from "@quorumkit/node-runtime/internal/node/assemble.ts";
import { buildApp } from "@quorumkit/node-runtime/internal/api/app.ts";

export const describedSystems: readonly SystemName[] = systemNames.filter(
  (system) => getWorkload(system).routes?.openApiFile !== undefined,
);

/** Returns the path of a system's checked-in document. */
export function openApiFile(system: SystemName): string {
  const name = getWorkload(system).routes?.openApiFile;
  if (name === undefined) throw new Error(`System ${system} has no OpenAPI document.`);
  return fileURLToPath(new URL(`../../../docs/${name}`, import.meta.url));
}

/** Returns the document as it is checked in. Opens no store and listens on no port. */
export async function generateOpenApi(system: SystemName): Promise<string> {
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
  for (const system of describedSystems) await writeFile(openApiFile(system), await generateOpenApi(system));
}
