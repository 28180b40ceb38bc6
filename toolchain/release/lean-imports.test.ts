import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { build } from "esbuild";
import { folderFor } from "../../test/support/temporary.ts";
import { leanImports } from "./lean-imports.ts";

test("bundles only the imported parts of the schema, zod and Node.js builtins", async (t) => {
  const entry = join(folderFor(t), "entry.ts");
  writeFileSync(
    entry,
    `import { STATUS_CODES } from "node:http";
import { DEFAULT_MIN_VERSION } from "tls";
import {
  type NodeConfig,
  parseSize as bytes,
} from "@quorumkit/schema";
import { z } from "zod";
export const said = [STATUS_CODES[404], DEFAULT_MIN_VERSION, bytes("1Ki"), z.string().safeParse(1).error?.issues[0]?.message];
`,
  );
  const { outputFiles } = await build({
    entryPoints: [entry],
    bundle: true,
    write: false,
    format: "esm",
    platform: "node",
    nodePaths: [join(import.meta.dirname, "..", "..", "node_modules")],
    plugins: [leanImports],
  });
  const text = outputFiles[0]?.text ?? "";
  const { said } = (await import(`data:text/javascript,${encodeURIComponent(text)}`)) as { said: unknown };
  assert.deepEqual(said, ["Not Found", "TLSv1.2", 1024, "Invalid input: expected string, received number"]);
  for (const unwanted of ["schema/cluster-spec.ts", "locales/de.js", '"WebSocket"', '"rootCertificates"'])
    assert.ok(!text.includes(unwanted), unwanted);
});
