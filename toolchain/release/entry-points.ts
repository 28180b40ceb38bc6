/** Reads the exports of the package's entry points with the TypeScript compiler. */
import { join } from "node:path";
import ts from "typescript";

const entryPoints = {
  quorumkit: "components/index.ts",
  "quorumkit/alerts": "alerts/index.ts",
  "quorumkit/aws": "components/aws/index.ts",
  "quorumkit/dashboards": "dashboards/index.ts",
  "quorumkit/policy": "policy/index.ts",
  "quorumkit/schema": "schema/index.ts",
  "@quorumkit/node-runtime": "node-runtime/index.ts",
};

/** Large SDKs whose types contribute none of our names. Leaving them unresolved saves most of the time. */
const skippedModules = /^(@aws-sdk|@grafana|@kubernetes|@libp2p|@peculiar|@pulumi\/(aws|docker|kubernetes))/;

function createProgram(root: string, files: readonly string[]): ts.Program {
  const options = { module: ts.ModuleKind.NodeNext, target: ts.ScriptTarget.ES2024, strict: true, types: [] };
  const host = ts.createCompilerHost(options);
  const cache = ts.createModuleResolutionCache(root, (name) => name, options);
  host.resolveModuleNameLiterals = (literals, file) =>
    literals.map(({ text }) =>
      skippedModules.test(text)
        ? { resolvedModule: undefined }
        : ts.resolveModuleName(text, file, options, host, cache, undefined, ts.ModuleKind.ESNext),
    );
  return ts.createProgram(
    files.map((file) => join(root, file)),
    options,
    host,
  );
}

interface Export {
  entryPoint: string;
  name: string;
  symbol: ts.Symbol;
}

/** @param only the entry points to read; all by default */
export function readExports(
  root: string,
  only?: readonly (keyof typeof entryPoints)[],
): { checker: ts.TypeChecker; exported: Export[] } {
  const selected = Object.entries(entryPoints).filter(([name]) => only?.some((each) => each === name) ?? true);
  const program = createProgram(
    root,
    selected.map(([, file]) => file),
  );
  const checker = program.getTypeChecker();
  const exported = selected.flatMap(([entryPoint, file]) => {
    const source = program.getSourceFile(join(root, file));
    const module = source && checker.getSymbolAtLocation(source);
    if (module === undefined) throw new Error(`entry point ${file} is missing`);
    return checker.getExportsOfModule(module).map((alias) => ({
      entryPoint,
      name: alias.name,
      symbol: alias.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(alias) : alias,
    }));
  });
  return { checker, exported };
}
