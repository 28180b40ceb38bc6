/** Lists the names that a TypeScript program can reach through the entry points of the package. */
import ts from "typescript";
import { readExports } from "../../release/entry-points.ts";

/** Options are left out: they have a list of their own, and would be repeated under every component and function. */
function isListedMember(member: ts.Symbol, owner: ts.Type): boolean {
  const declaration = member.declarations?.[0];
  if (/^(#|__)/.test(member.name)) return false;
  // Members that an interface inherits from a mapped type have no declaration.
  if (declaration === undefined) return owner.isClassOrInterface();
  if (/\/(node_modules|generated)\//.test(declaration.getSourceFile().fileName)) return false;
  const isOption = ts.isObjectLiteralElement(declaration) && declaration.getSourceFile().fileName.includes("/schema/");
  return !isOption && (ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.Private) === 0;
}

/** Returns each export and the members of its parameters, results and fields, such as `quorumkit Plan.nodes`. */
export function listExports(root: string): string[] {
  const { checker, exported } = readExports(root);
  const exportedTypes = new Set(
    exported.map(({ symbol }) => symbol).filter(({ flags }) => flags & ts.SymbolFlags.Type),
  );
  const names: string[] = [];

  function visit(path: string, type: ts.Type, ancestors: readonly ts.Type[]): void {
    if (ancestors.includes(type) || ancestors.length > 8) return;
    // An exported type is listed once, under its own name.
    const owners = [type.aliasSymbol, type.getSymbol()];
    if (ancestors.length > 0 && owners.some((owner) => owner !== undefined && exportedTypes.has(owner))) return;
    const descend = (suffix: string, child: ts.Type): void => {
      visit(path + suffix, child, [...ancestors, type]);
    };
    if (type.isUnion()) {
      for (const variant of type.types) {
        if (variant.isStringLiteral() && ancestors.length === 0) names.push(`${path}=${variant.value}`);
        descend("", variant);
      }
    }
    if ((type.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection)) === 0) return;
    const isContainer = /^(Array|ReadonlyArray|Promise)$/.test(type.getSymbol()?.name ?? "");
    const elements = isContainer ? checker.getTypeArguments(type as ts.TypeReference) : (type.aliasTypeArguments ?? []);
    if (isContainer || type.aliasSymbol?.name === "Output") {
      for (const element of elements) descend("", element);
      return;
    }
    for (const { type: value } of checker.getIndexInfosOfType(type)) descend(".*", value);
    for (const signature of [...type.getCallSignatures(), ...type.getConstructSignatures()]) {
      for (const [index, parameter] of signature.parameters.entries()) {
        descend(`(${index})`, checker.getTypeOfSymbol(parameter));
      }
      descend("()", signature.getReturnType());
    }
    for (const member of type.getProperties().filter((property) => isListedMember(property, type))) {
      names.push(`${path}.${member.name}`);
      descend(`.${member.name}`, checker.getTypeOfSymbol(member));
    }
  }

  for (const { entryPoint, name, symbol } of exported) {
    const path = `${entryPoint} ${name}`;
    names.push(path);
    if (symbol.flags & ts.SymbolFlags.Type) visit(path, checker.getDeclaredTypeOfSymbol(symbol), []);
    if (symbol.flags & ts.SymbolFlags.Value) visit(path, checker.getTypeOfSymbol(symbol), []);
  }
  return names;
}
