/**
 * Uses the type checker to find the code that reads each option. A property is read if an expression resolves to its
 * declaration in `schema/`, or to that of a type to which its section is passed. Matching names alone is not enough.
 */
import { join, relative } from "node:path";
import ts from "typescript";

const root = join(import.meta.dirname, "..", "..");

/** Code that acts on options. Excludes code that only validates, documents or imports them. */
const acting = {
  include: ["schema", "alerts", "dashboards", "node-runtime", "components", "cli", "stacks"],
  exclude: [
    ...["**/node_modules", "**/*.test.ts", "**/testing", "**/generated"],
    "schema/workloads/*/rules.ts",
    ...["schema/rules", "schema/presets", "schema/import", "schema/emit", "**/problems.ts", "**/*-problems.ts"],
  ],
};

/** Packages whose types carry options. The others have thousands of files and are left unresolved. */
const carrying = /^(?:\.|@quorumkit\/|zod|@pulumi\/pulumi$)/;

/** The exported types of the two models. */
const models = { ClusterSpec: "schema/cluster-spec.ts", NodeConfig: "schema/node-config.ts" } as const;

/** An option's declaration, which may be shared (`api.tls` and `p2p.tls`), and the files that read it. */
interface Readers {
  declaration: ts.Node;
  files: string[];
}

/** Scans the code once and returns a lookup by option path, in the format of `listOptions`. */
export function findReaders(): (model: keyof typeof models, path: readonly string[]) => Readers {
  const { program, files } = programOfActingCode();
  const checker = program.getTypeChecker();
  const readIn = new Map<ts.Node, Set<string>>();
  const handedTo = new Map<ts.Node, Set<ts.Node>>();
  const followed = new Map<ts.Type, Set<ts.Type>>();

  const objectsOf = (type: ts.Type) => (type.isUnion() ? type.types : [type]).filter(isObject);
  const propertiesOf = (type: ts.Type, name: string) => objectsOf(type).flatMap((each) => each.getProperty(name) ?? []);
  const itemsOf = (type: ts.Type) => type.getNumberIndexType() ?? type.getStringIndexType();

  /** Records that reading a property of `to` also reads that property of `from`. */
  function handOn(from: ts.Type, to: ts.Type, depth = 0): void {
    for (const source of objectsOf(from)) {
      for (const target of objectsOf(to)) {
        if (source === target || depth > 4 || !add(followed, source, target)) continue;
        const [items, targetItems] = [itemsOf(source), itemsOf(target)];
        if (items !== undefined && targetItems !== undefined) handOn(items, targetItems, depth + 1);
        for (const wanted of target.getProperties()) {
          const [given, taker] = [source.getProperty(wanted.name), wanted.declarations?.[0]];
          const giver = given?.declarations?.[0];
          if (given === undefined || giver === undefined || taker === undefined || isForeign(giver)) continue;
          add(handedTo, giver, taker);
          handOn(checker.getTypeOfSymbol(given), checker.getTypeOfSymbol(wanted), depth + 1);
        }
      }
    }
  }

  function read(owner: ts.Node, name: string): void {
    const type = checker.getTypeAtLocation(owner);
    for (const { declarations = [] } of propertiesOf(checker.getBaseConstraintOfType(type) ?? type, name)) {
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
      const wanted = checker.getContextualType(node);
      if (wanted !== undefined) handOn(checker.getTypeAtLocation(node), wanted);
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
      const [property] = propertiesOf(type, key);
      declaration = property?.declarations?.[0];
      type = property === undefined ? itemsOf(checker.getNonNullableType(type)) : checker.getTypeOfSymbol(property);
    }
    if (declaration === undefined) throw new Error(`${model} has no ${path.join(".")}`);
    const reached = new Set([declaration]);
    for (const each of reached) for (const next of handedTo.get(each) ?? []) reached.add(next);
    return { declaration, files: [...new Set([...reached].flatMap((each) => [...(readIn.get(each) ?? [])]))].sort() };
  };
}

function programOfActingCode(): { program: ts.Program; files: ts.SourceFile[] } {
  const config = { extends: "./tsconfig.json", compilerOptions: { allowJs: false, types: [] }, ...acting };
  const { options, fileNames } = ts.parseJsonConfigFileContent(config, ts.sys, root);
  const host = ts.createCompilerHost(options, true);
  const cache = ts.createModuleResolutionCache(root, (name) => name, options);
  host.resolveModuleNameLiterals = (names, from, _redirected, _options, file) =>
    names.map((name) => {
      if (!carrying.test(name.text)) return { resolvedModule: undefined };
      const mode = ts.getModeForUsageLocation(file, name, options);
      return ts.resolveModuleName(name.text, from, options, host, cache, undefined, mode);
    });
  const program = ts.createProgram(fileNames, options, host);
  return { program, files: fileNames.flatMap((name) => program.getSourceFile(name) ?? []) };
}

function isObject(type: ts.Type): boolean {
  return (type.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection)) !== 0;
}

function isForeign(declaration: ts.Node): boolean {
  return declaration.getSourceFile().fileName.includes("/node_modules/");
}

/** Adds a value to a key's set. Returns false if it was already present. */
function add<Key, Value>(sets: Map<Key, Set<Value>>, key: Key, value: Value): boolean {
  const set = sets.get(key) ?? new Set();
  sets.set(key, set);
  return set.size < set.add(value).size;
}
