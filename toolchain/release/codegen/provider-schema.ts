/**
 * Generates the provider's Pulumi package schema, from which Pulumi generates SDKs and the code of `pulumi import`.
 * Descriptions and types come from the sources of the classes and of their input schemas, and the components' args from the
 * spec. The handlers define which properties are secret or force a replacement. Run by `npm run generate`.
 */
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";
import { schemaFile } from "@quorumkit/components/internal/provider/core/server.ts";
import { handlers } from "@quorumkit/components/internal/provider/registry.ts";
import { clusterSpecSchema } from "@quorumkit/schema";
import {
  type ObjectSpec,
  packageTypes,
  type PropertySpec,
  type TypeSpec,
} from "@quorumkit/schema/internal/emit/package-types.ts";
import { version } from "@quorumkit/schema/internal/version.ts";

const components = join(import.meta.dirname, "..", "..", "..", "components");

/** The files with the classes and the types that they reference. */
const sources = [
  "resources/host/**/!(*.test).ts",
  "resources/cluster-component.ts",
  "plan/args/overrides.ts",
  "targets/*/{spec,single-node,*-cluster}.ts",
  "targets/kubernetes/plan.ts",
];

interface ResourceSpec extends ObjectSpec {
  inputProperties: Record<string, PropertySpec>;
  requiredInputs: string[];
  isComponent?: true;
}

type Declaration = ts.InterfaceDeclaration | ts.TypeAliasDeclaration;

interface SchemaCall {
  method: string;
  /** The last argument. */
  last: ts.Expression | undefined;
  node: ts.CallExpression;
}

const isShapeMethod = (method: string): boolean => method === "object" || method === "extend";

/** Reads the resource classes and the types that they reference. */
class SchemaReader {
  readonly types: Record<string, ObjectSpec> = {};
  readonly #statements: readonly ts.Statement[];
  readonly #declarations: ReadonlyMap<string, Declaration>;

  constructor(files: readonly string[]) {
    this.#statements = files.flatMap((file) => [
      ...ts.createSourceFile(file, readFileSync(file, "utf8"), ts.ScriptTarget.Latest, true).statements,
    ]);
    this.#declarations = new Map(
      this.#statements
        .filter((statement) => ts.isInterfaceDeclaration(statement) || ts.isTypeAliasDeclaration(statement))
        .map((declaration) => [declaration.name.text, declaration]),
    );
  }

  /** Returns the resources by type token. */
  resources(): Record<string, ResourceSpec> {
    const classes = this.#statements.filter((statement) => ts.isClassDeclaration(statement));
    return Object.fromEntries(
      classes.flatMap((declaration) => {
        const token = getTypeToken(declaration);
        return token === undefined ? [] : [[token, this.#resource(declaration, token)]];
      }),
    );
  }

  /** Returns the cluster components by type token. `spec` has the args that they share. */
  components(spec: ObjectSpec): Record<string, ResourceSpec> {
    const classes = this.#statements.filter((statement) => ts.isClassDeclaration(statement));
    const base = classes.find(({ name }) => name?.text === "ClusterComponent");
    return Object.fromEntries(
      classes
        .filter(({ heritageClauses }) => heritageClauses?.[0]?.types[0]?.getText() === "ClusterComponent")
        .map((declaration) => [getComponentToken(declaration), this.#component(declaration, base, spec)]),
    );
  }

  #component(declaration: ts.ClassDeclaration, base: ts.ClassDeclaration | undefined, spec: ObjectSpec): ResourceSpec {
    const name = declaration.name?.text ?? "";
    const members = [...declaration.members, ...(base?.members ?? [])]
      .filter((member) => ts.isPropertyDeclaration(member))
      .filter(({ type }) => type?.getText().startsWith("pulumi.Output<"));
    const { properties } = this.#properties(members, name);
    for (const property of Object.values(properties)) {
      if (property.description?.includes(". Secret.")) property.secret = true;
    }
    const args = this.#declarations.get(`${name}Args`);
    if (args === undefined || !ts.isInterfaceDeclaration(args)) throw new Error(`${name}Args is not an interface`);
    const ownArgs = args.members
      .filter(ts.isPropertySignature)
      .filter((arg) => !(arg.name.getText() in spec.properties));
    return {
      // The rest of the comment is a TypeScript example.
      description: readDescription(declaration).description?.split(" ```")[0],
      isComponent: true,
      type: "object",
      properties,
      required: members.filter(({ type }) => !type?.getText().includes("undefined")).map(({ name }) => name.getText()),
      inputProperties: { ...spec.properties, ...this.#properties(ownArgs, name).properties },
      requiredInputs: spec.required,
    };
  }

  #resource(declaration: ts.ClassDeclaration, token: string): ResourceSpec {
    const name = declaration.name?.text ?? "";
    const outputs = declaration.members
      .filter((member) => ts.isPropertyDeclaration(member))
      .filter(({ modifiers }) => modifiers?.some(({ kind }) => kind === ts.SyntaxKind.DeclareKeyword));
    const args = this.#inputObject(this.#findValue(`${name.charAt(0).toLowerCase()}${name.slice(1)}Inputs`), name);
    const all = this.#properties(outputs, name);
    for (const properties of [args.properties, all.properties]) markProperties(properties, token);
    return {
      ...readDescription(declaration),
      type: "object",
      // The state also includes the inputs.
      properties: { ...all.properties, ...args.properties },
      required: [...new Set([...all.required, ...args.required])],
      inputProperties: args.properties,
      requiredInputs: args.required,
    };
  }

  /** Returns the value of a top-level constant, or what a function returns. */
  #findValue(name: string): ts.Expression {
    const [value, duplicate] = this.#statements.flatMap((statement) => {
      if (ts.isFunctionDeclaration(statement) && statement.name?.text === name)
        return statement.body?.statements.find(ts.isReturnStatement)?.expression ?? [];
      const constants = ts.isVariableStatement(statement) ? statement.declarationList.declarations : [];
      return constants.find((constant) => constant.name.getText() === name)?.initializer ?? [];
    });
    if (value === undefined || duplicate !== undefined) throw new Error(`the source files must declare ${name} once`);
    return value;
  }

  /** Lists the calls that build a zod schema, starting with `z.string()` or the like. */
  #listCalls(node: ts.Node | undefined): SchemaCall[] {
    if (node === undefined || node.getText() === "z") return [];
    if (ts.isIdentifier(node)) return this.#listCalls(this.#findValue(node.text));
    if (!ts.isCallExpression(node)) throw new Error(`${node.getText()} is not a schema`);
    const callee = node.expression;
    if (callee.getText() === "defineInputs") return [{ method: "object", last: node.arguments[0], node }];
    if (!ts.isPropertyAccessExpression(callee)) return this.#listCalls(callee);
    return [...this.#listCalls(callee.expression), { method: callee.name.text, last: node.arguments.at(-1), node }];
  }

  /** Lists the fields of an object schema or of a shape. */
  #listFields(node: ts.Node | undefined): (ts.PropertyAssignment | ts.ShorthandPropertyAssignment)[] {
    if (node !== undefined && ts.isObjectLiteralExpression(node)) {
      return node.properties.flatMap((field) => {
        if (ts.isSpreadAssignment(field)) return this.#listFields(this.#findValue(field.expression.getText()));
        return ts.isPropertyAssignment(field) || ts.isShorthandPropertyAssignment(field) ? field : [];
      });
    }
    return this.#listCalls(node).flatMap(({ method, last }) => (isShapeMethod(method) ? this.#listFields(last) : []));
  }

  #inputObject(schema: ts.Node | undefined, owner: string): ObjectSpec {
    const object: ObjectSpec = { type: "object", properties: {}, required: [] };
    for (const field of this.#listFields(schema)) {
      const name = field.name.getText();
      const value = ts.isPropertyAssignment(field) ? field.initializer : field.name;
      const type = this.#inputType(value, owner + capitalize(name));
      // The released SDKs have no type for this input, and adding one would break Go programs.
      object.properties[name] = { ...(name === "growth" ? anyType : type), ...readDescription(field) };
      if (!this.#listCalls(value).some(({ method }) => ["optional", "exactOptional", "default"].includes(method)))
        object.required.push(name);
    }
    return object;
  }

  /** The constant `fooSchema` becomes the type `Foo`. Any other object type is called `anonymousName`. */
  #inputType(schema: ts.Node | undefined, anonymousName: string): TypeSpec {
    const call = this.#listCalls(schema).findLast(({ method }, index) => index === 0 || isShapeMethod(method));
    if (call === undefined) throw new Error(`${anonymousName} has no schema`);
    const { method, last, node } = call;
    const constant = ts.isVariableDeclaration(node.parent) ? node.parent.name.getText() : "";
    const name = constant.endsWith("Schema") ? capitalize(constant.replace(/Schema$/, "")) : anonymousName;
    if (method === "array") return { type: "array", items: this.#inputType(last, name) };
    if (method === "record") return { type: "object", additionalProperties: this.#inputType(last, name) };
    if (isShapeMethod(method)) {
      const description = name === anonymousName ? {} : readDescription(node.parent);
      return this.#named({ ...description, ...this.#inputObject(node, name) }, name);
    }
    // A union is untyped, but the SDKs export its last variant under its name.
    if (method === "discriminatedUnion" && last !== undefined && ts.isArrayLiteralExpression(last))
      this.#inputType(last.elements.at(-1), name);
    if (["unknown", "discriminatedUnion"].includes(method)) return anyType;
    if (["string", "url", "enum", "literal"].includes(method)) return { type: "string" };
    if (["number", "int"].includes(method)) return { type: "number" };
    if (method === "boolean") return { type: "boolean" };
    throw new Error(`${name}: z.${method} has no Pulumi type`);
  }

  #object(node: ts.Node | undefined, name: string): ObjectSpec {
    if (node === undefined) throw new Error(`${name}: its type is not declared in any of the source files`);
    if (!ts.isInterfaceDeclaration(node) && !ts.isTypeLiteralNode(node)) {
      throw new Error(`${name}: ${node.getText()} is not an object`);
    }
    return { ...readDescription(node), ...this.#properties(node.members.filter(ts.isPropertySignature), name) };
  }

  #properties(members: readonly (ts.PropertySignature | ts.PropertyDeclaration)[], owner: string): ObjectSpec {
    const getName = ({ name }: (typeof members)[number]) => name.getText();
    const entries = members.map((member): [string, PropertySpec] => {
      const name = getName(member);
      const type = this.#type(member.type, owner + capitalize(name));
      return [name, { ...type, ...readDescription(member) }];
    });
    const required = members.filter(({ questionToken }) => questionToken === undefined).map(getName);
    return { type: "object", properties: Object.fromEntries(entries), required };
  }

  /** `name` is used for an anonymous object type. */
  #type(node: ts.TypeNode | undefined, name: string): TypeSpec {
    switch (node?.kind) {
      case ts.SyntaxKind.StringKeyword:
        return { type: "string" };
      case ts.SyntaxKind.NumberKeyword:
        return { type: "number" };
      case ts.SyntaxKind.BooleanKeyword:
        return { type: "boolean" };
    }
    if (node === undefined) return anyType;
    if (ts.isArrayTypeNode(node)) return { type: "array", items: this.#type(node.elementType, name) };
    if (ts.isLiteralTypeNode(node) && ts.isStringLiteral(node.literal)) return { type: "string" };
    if (ts.isUnionTypeNode(node)) {
      const types = node.types
        .filter(({ kind }) => kind !== ts.SyntaxKind.UndefinedKeyword)
        .map((type) => this.#type(type, name));
      const [first = anyType] = types;
      return types.every(({ type }) => type === first.type && type !== undefined) ? first : anyType;
    }
    if (ts.isTypeReferenceNode(node)) return this.#reference(node, name);
    if (ts.isTypeLiteralNode(node)) return this.#named(this.#object(node, name), name);
    return anyType;
  }

  #reference(node: ts.TypeReferenceNode, name: string): TypeSpec {
    const referred = node.typeName.getText();
    const value = node.typeArguments?.at(-1);
    if (["pulumi.Input", "pulumi.Output", "Partial"].includes(referred)) return this.#type(value, name);
    if (referred === "Record") return { type: "object", additionalProperties: this.#type(value, name) };
    const declaration = this.#declarations.get(referred);
    if (declaration !== undefined && ts.isTypeAliasDeclaration(declaration))
      return this.#type(declaration.type, referred);
    return this.#named(this.#object(declaration, referred), referred);
  }

  #named(object: ObjectSpec, name: string): TypeSpec {
    const token = `quorumkit:index:${name}`;
    this.types[token] = object;
    return { $ref: `#/types/${token}` };
  }
}

const anyType: TypeSpec = { $ref: "pulumi.json#/Any" };

function getTypeToken({ members }: ts.ClassDeclaration): string | undefined {
  const property = members.find((member) => member.name?.getText() === "__pulumiType");
  return property !== undefined && ts.isPropertyDeclaration(property) && property.initializer !== undefined
    ? (JSON.parse(property.initializer.getText()) as string)
    : undefined;
}

/** A component's file has its token in the constant `type`. */
function getComponentToken(declaration: ts.ClassDeclaration): string {
  const token = /^const type = "(.+)";$/m.exec(declaration.getSourceFile().text)?.[1];
  if (token === undefined) throw new Error(`${declaration.getSourceFile().fileName} declares no type token`);
  return token;
}

function readDescription(node: ts.Node): { description?: string } {
  const [comment] = ts.getJSDocCommentsAndTags(node).filter(ts.isJSDoc);
  const text = ts.getTextOfJSDocComment(comment?.comment);
  return text === undefined
    ? {}
    : { description: text.replaceAll(/\s+/g, " ").replaceAll(/\{@link (\S+?) ?\}/g, "`$1`") };
}

function markProperties(properties: Record<string, PropertySpec>, token: string): void {
  const handler = handlers.get(token);
  if (handler === undefined) throw new Error(`the provider has no resource ${token}`);
  for (const [name, property] of Object.entries(properties)) {
    if (handler.secrets.includes(name)) property.secret = true;
    if (handler.replacing.includes(name)) property.willReplaceOnChanges = true;
  }
}

function capitalize(name: string): string {
  return name.charAt(0).toUpperCase() + name.slice(1);
}

function sortByKey<Value>(values: Readonly<Record<string, Value>>): Record<string, Value> {
  return Object.fromEntries(Object.entries(values).sort(([a], [b]) => (a < b ? -1 : 1)));
}

export function generateProviderSchema(): string {
  const reader = new SchemaReader(globSync(sources, { cwd: components }).map((file) => join(components, file)));
  const { args, types } = packageTypes(clusterSpecSchema);
  const resources = { ...reader.resources(), ...reader.components(args) };
  const duplicate = Object.keys(types).find((token) => token in reader.types);
  if (duplicate !== undefined) throw new Error(`an option and a resource both declare the type ${duplicate}`);
  const schema = {
    name: "quorumkit",
    version,
    description: "Components and resources for deploying and operating quorumkit clusters",
    license: "Apache-2.0",
    // The classes are exported at the top level, regardless of the module in their tokens.
    meta: { moduleFormat: "^()" },
    language: {
      nodejs: { packageName: "@quorumkit/components" },
      python: { respectSchemaVersion: true, pyproject: { enabled: true } },
      // The module is not published, so a program names its folder in a `replace` directive.
      go: { respectSchemaVersion: true, importBasePath: "example.com/pulumi-quorumkit/sdk/go/quorumkit" },
    },
    // Sorted, so that moving a class to a different file does not change the output.
    resources: sortByKey(resources),
    types: sortByKey({ ...reader.types, ...types }),
  };
  return `${JSON.stringify(schema, null, 2)}\n`;
}

if (import.meta.main) writeFileSync(schemaFile, generateProviderSchema());
