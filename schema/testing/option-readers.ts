/**
 * Uses the type checker to find the code that reads each option. A property is read if an expression resolves to its
 * declaration in `schema/`, or to that of a type to which its section is passed. Matching names alone is not enough.
 */
import { join, relative } from "node:path";
import ts from "typescript";

const root = join(import.meta.dirname, "..", "..");

/** Code that acts on options. Excludes code that only validates, documents or imports them. */
const consumerFiles = {
  include: ["schema", "alerts", "dashboards", "node-runtime", "components", "cli", "stacks"],
  exclude: [
    "**/node_modules",
    "**/*.test.ts",
    "**/testing",
    "**/generated",
    "schema/workloads/*/rules.ts",
    "schema/rules",
    "schema/presets",
    "schema/import",
    "schema/emit",
    "**/problems.ts",
    "**/*-problems.ts",
  ],
};

/** Packages whose types carry options. The others have thousands of files and are left unresolved. */
const resolvedPackages = /^(?:\.|@quorumkit\/|zod|@pulumi\/pulumi$)/;

/** The exported types of the two models. */
const models = { ClusterSpec: "schema/cluster-spec.ts", NodeConfig: "schema/node-config.ts" } as const;

/** An option's declaration, which may be shared (`api.tls` and `p2p.tls`), and the files that read it. */
interface Readers {
  declaration: ts.Node;
  files: string[];
}

/** Scans the code once and returns a lookup by option path, in the format of `listOptions`. */
export function findReaders(): (model: keyof typeof models, path: readonly string[]) => Readers {
  const { program, files } = createConsumerProgram();
  const checker = program.getTypeChecker();
  const readIn = new Map<ts.Node, Set<string>>();
  const flowsTo = new Map<ts.Node, Set<ts.Node>>();
  const visited = new Map<ts.Type, Set<ts.Type>>();

  const objectTypes = (type: ts.Type) => (type.isUnion() ? type.types : [type]).filter(isObject);
  const findProperties = (type: ts.Type, name: string) =>
    objectTypes(type).flatMap((each) => each.getProperty(name) ?? []);
  const itemType = (type: ts.Type) => type.getNumberIndexType() ?? type.getStringIndexType();

  /** Records that reading a property of `to` also reads that property of `from`. */
  function recordFlow(from: ts.Type, to: ts.Type, depth = 0): void {
    for (const source of objectTypes(from)) {
      for (const target of objectTypes(to)) {
        if (source === target || depth > 4 || !add(visited, source, target)) continue;
        const items = itemType(source);
        const targetItems = itemType(target);
        if (items !== undefined && targetItems !== undefined) recordFlow(items, targetItems, depth + 1);
        for (const expected of target.getProperties()) {
          const provided = source.getProperty(expected.name);
          const targetDeclaration = expected.declarations?.[0];
          const sourceDeclaration = provided?.declarations?.[0];
          if (
            provided === undefined ||
            sourceDeclaration === undefined ||
            targetDeclaration === undefined ||
            isExternal(sourceDeclaration)
          )
            continue;
          add(flowsTo, sourceDeclaration, targetDeclaration);
          recordFlow(checker.getTypeOfSymbol(provided), checker.getTypeOfSymbol(expected), depth + 1);
        }
      }
    }
  }

  function read(owner: ts.Node, name: string): void {
    const type = checker.getTypeAtLocation(owner);
    for (const { declarations = [] } of findProperties(checker.getBaseConstraintOfType(type) ?? type, name)) {
      for (const declaration of declarations) add(readIn, declaration, relative(root, owner.getSourceFile().fileName));
    }
  }

  function visit(node: ts.Node): void {
    if (ts.isPropertyAccessExpression(node)) read(node.expression, node.name.text);
    else if (ts.isBindingElement(node) && node.dotDotDotToken === undefined) {
      read(node.parent, (node.propertyName ?? node.name).getText());
    } else if (ts.isElementAccessExpression(node)) {
      const key = checker.getTypeAtLocation(node.argumentExpression);
      for (const each of key.isUnion() ? key.types : [key])
        if (each.isStringLiteral()) read(node.expression, each.value);
    }
    if (ts.isIdentifier(node) || ts.isPropertyAccessExpression(node) || ts.isCallExpression(node)) {
      const expected = checker.getContextualType(node);
      if (expected !== undefined) recordFlow(checker.getTypeAtLocation(node), expected);
    }
    if (!ts.isTypeNode(node)) ts.forEachChild(node, visit);
  }

  for (const file of files) visit(file);

  return (model, path) => {
    const file = program.getSourceFile(join(root, models[model]));
    const alias = file?.statements.filter(ts.isTypeAliasDeclaration).find(({ name }) => name.text === model);
    let type = alias && checker.getTypeAtLocation(alias);
    let declaration: ts.Node | undefined;
    for (const key of path) {
      if (type === undefined) break;
      const [property] = findProperties(type, key);
      declaration = property?.declarations?.[0];
      type = property === undefined ? itemType(checker.getNonNullableType(type)) : checker.getTypeOfSymbol(property);
    }
    if (declaration === undefined) throw new Error(`${model} has no ${path.join(".")}`);
    const reached = new Set([declaration]);
    for (const each of reached) for (const next of flowsTo.get(each) ?? []) reached.add(next);
    return { declaration, files: [...new Set([...reached].flatMap((each) => [...(readIn.get(each) ?? [])]))].sort() };
  };
}

function createConsumerProgram(): { program: ts.Program; files: ts.SourceFile[] } {
  const config = { extends: "./tsconfig.json", compilerOptions: { allowJs: false, types: [] }, ...consumerFiles };
  const { options, fileNames } = ts.parseJsonConfigFileContent(config, ts.sys, root);
  const host = ts.createCompilerHost(options, true);
  const cache = ts.createModuleResolutionCache(root, (name) => name, options);
  host.resolveModuleNameLiterals = (names, from, _redirected, _options, file) =>
    names.map((name) => {
      if (!resolvedPackages.test(name.text)) return { resolvedModule: undefined };
      const mode = ts.getModeForUsageLocation(file, name, options);
      return ts.resolveModuleName(name.text, from, options, host, cache, undefined, mode);
    });
  const program = ts.createProgram(fileNames, options, host);
  return { program, files: fileNames.flatMap((name) => program.getSourceFile(name) ?? []) };
}

function isObject(type: ts.Type): boolean {
  return (type.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection)) !== 0;
}

function isExternal(declaration: ts.Node): boolean {
  return declaration.getSourceFile().fileName.includes("/node_modules/");
}

/** Adds a value to a key's set. Returns false if it was already present. */
function add<Key, Value>(sets: Map<Key, Set<Value>>, key: Key, value: Value): boolean {
  const set = sets.get(key) ?? new Set();
  sets.set(key, set);
  return set.size < set.add(value).size;
}
