/** The reference of the Pulumi components: arguments and outputs, from their types and doc comments. */
import { clusterSpecSchema } from "@quorumkit/schema";
import { listOptions, sectionDetails, unwrap } from "@quorumkit/schema/internal/kit/walk.ts";
import { sectionPageName } from "@quorumkit/schema/internal/emit/reference.ts";
import ts from "typescript";
import { readExports } from "../../entry-points.ts";
import { root } from "../../kit/paths.ts";
import { code, formatPage, formatTable } from "./markdown.ts";

function readComment(symbol: ts.Symbol, checker: ts.TypeChecker): string {
  const comment = ts
    .displayPartsToString(symbol.getDocumentationComment(checker))
    .replaceAll(/\{@link (\S+?) ?\}/g, "`$1`");
  if (comment === "") throw new Error(`${symbol.name} in ${declaringFile(symbol)} needs a doc comment`);
  return comment;
}

function declaringFile(symbol: ts.Symbol): string {
  return symbol.declarations?.[0]?.getSourceFile().fileName ?? "";
}

function isComponent(declaration: ts.Declaration | undefined): boolean {
  const base =
    declaration !== undefined && ts.isClassDeclaration(declaration) ? declaration.heritageClauses?.[0] : undefined;
  return /\b(ComponentResource|ClusterComponent)$/.test(base?.getText() ?? "");
}

/** Returns a row for each public property that is neither inherited from Pulumi nor generated from the spec. */
function listProperties(type: ts.Type, checker: ts.TypeChecker): string[][] {
  return type.getProperties().flatMap((property) => {
    const declaration = property.declarations?.[0];
    if (declaration === undefined || /\/(node_modules|generated)\//.test(declaringFile(property))) return [];
    const name = `${property.name}${property.flags & ts.SymbolFlags.Optional ? "?" : ""}`;
    // An arg that is derived from a zod schema has no type in the source.
    const output =
      ts.isPropertyAssignment(declaration) && checker.getTypeAtLocation(declaration).getProperty("_output");
    if (output) {
      const value = checker.typeToString(checker.getTypeOfSymbol(output).getNonNullableType());
      return [[code(name), code(`Input<${value}>`), readComment(property, checker)]];
    }
    if (!ts.isPropertySignature(declaration) && !ts.isPropertyDeclaration(declaration)) return [];
    if (ts.isPrivateIdentifier(declaration.name)) return [];
    const typeText = (declaration.type?.getText() ?? "")
      .replaceAll(/\/\*\*.*?\*\/|pulumi\./gs, "")
      .replaceAll(/\s+/g, " ");
    return [[code(name), code(typeText), readComment(property, checker)]];
  });
}

function describeSpec(): string {
  const rows = Object.entries(clusterSpecSchema.def.shape).flatMap(([name, schema]) => {
    const section = sectionDetails.get(unwrap(schema));
    if (section?.retired !== undefined) return [];
    const description = section?.description ?? listOptions(schema, [name])[0]?.details.description ?? "";
    return [
      [`[${code(name)}](options/${section === undefined ? "top-level.md" : sectionPageName(name)})`, description],
    ];
  });
  return formatTable(["Argument", "Description"], rows);
}

export function generateComponentsPage(): string {
  const { checker, exported } = readExports(root, ["quorumkit", "quorumkit/aws"]);
  const sections = exported.flatMap(({ entryPoint, name, symbol }) => {
    if (!isComponent(symbol.valueDeclaration)) return [];
    const instance = checker.getDeclaredTypeOfSymbol(symbol);
    const parameter = checker.getTypeOfSymbol(symbol).getConstructSignatures()[0]?.parameters[1];
    if (parameter === undefined) throw new Error(`${name} takes no args`);
    const args = checker.getTypeOfSymbol(parameter);
    const takesSpec = args.getProperty("system") !== undefined;
    return [
      `## ${name}`,
      code(`import { ${name} } from "${entryPoint}"`),
      readComment(symbol, checker),
      `### ${name} arguments`,
      takesSpec ? "The [cluster spec](#cluster-spec), and:" : "",
      formatTable(["Argument", "Type", "Description"], listProperties(args, checker)),
      `### ${name} outputs`,
      formatTable(["Output", "Type", "Description"], listProperties(instance, checker)),
    ];
  });
  return formatPage("components/", [
    "# Component reference",
    "The arguments and outputs of each Pulumi component. An argument with `?` is optional. [Components](../components.md) explains how to " +
      "use them in a program.",
    "## Cluster spec",
    "All cluster components take these arguments. Only `name` and `system` are required. TypeScript uses camelCase (`loadBalancer.enabled`), " +
      "whereas stack files and the option pages use snake_case (`load_balancer.enabled`).",
    describeSpec(),
    ...sections,
  ]);
}
