/**
 * Generates the message types of each `.proto` file, and each method's request encoder and response decoder. 64-bit integers become
 * decimal strings, bytes become Buffers and enums become names. Comments are copied. Run by `npm run generate`.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import protobuf from "protobufjs";

const runtime = join(import.meta.dirname, "..", "..", "..", "node-runtime");

/** The `.proto` file of a server. */
export interface Protocol {
  /** The server's name in error messages. */
  server: string;
  file: string;
  package: string;
}

export const protocols = {
  etcd: { server: "etcd", file: join(runtime, "store/etcd/etcd.proto"), package: "etcdserverpb" },
  weaviate: {
    server: "Weaviate",
    package: "weaviate.v1",
    file: join(runtime, "workloads/vectors/weaviate/weaviate.proto"),
  },
} satisfies Record<string, Protocol>;

/** Returns the generated sources by path. */
export function generateFiles(protocol: Protocol): Map<string, string> {
  const folder = join(dirname(protocol.file), "generated");
  const { root } = protobuf.parse(readFileSync(protocol.file, "utf8"), { keepCase: true, alternateCommentMode: true });
  const services = (root.resolveAll().lookup(protocol.package) as protobuf.Namespace).nestedArray;
  const methods = services.flatMap((service) => (service instanceof protobuf.Service ? service.methodsArray : []));
  /** The value is true for messages that belong to a request. */
  const messages = new Map<protobuf.Type, boolean>();
  const add = (type: protobuf.Type | null, isRequest: boolean): void => {
    if (type === null || messages.has(type)) return;
    messages.set(type, isRequest);
    for (const { resolvedType } of type.fieldsArray)
      if (resolvedType instanceof protobuf.Type) add(resolvedType, isRequest);
  };
  for (const method of methods) {
    add(method.resolvedRequestType, true);
    add(method.resolvedResponseType, false);
  }
  const head = `// Generated from ../${basename(protocol.file)} by \`npm run generate\`.\n`;
  const imports = `import { type Method, noBytes, Reader, type Writer } from "${relative(folder, runtime)}/grpc/wire.ts";\nimport type * as types from "./messages.ts";\n`;
  const code = [...messages].map(([type, isRequest]) => (isRequest ? emitWriter(type) : emitReader(type)));
  const defaults = new Set([...messages].flatMap(([type, isRequest]) => (isRequest ? [] : emitEmptyMessages(type))));
  return new Map([
    [join(folder, "messages.ts"), [head, ...[...messages].map(emitInterface)].join("\n")],
    [
      join(folder, "methods.ts"),
      [head + imports, ...code, ...defaults, ...methods.map((method) => emitMethod(method, protocol))].join("\n"),
    ],
  ]);
}

function emitInterface([type, isRequest]: [protobuf.Type, boolean]): string {
  const fields = type.fieldsArray.map((field) => {
    const comment = field.comment === null ? "" : `  /** ${field.comment} */\n`;
    const isOptional = isRequest || field.partOf !== null;
    return `${comment}  ${field.name}${isOptional ? "?" : ""}: ${emitType(field, isRequest)};\n`;
  });
  return `export interface ${type.name} {\n${fields.join("")}}\n`;
}

/** The only message field that may be absent from a response. */
const nullableField = "prev_kv";

function emitType({ name, type, resolvedType, repeated }: protobuf.Field, isRequest: boolean): string {
  const scalars: Readonly<Record<string, string>> = {
    bool: "boolean",
    string: "string",
    uint32: "number",
    float: "number",
    double: "number",
  };
  let itemType = resolvedType?.name ?? scalars[type];
  if (resolvedType instanceof protobuf.Enum) itemType = Object.keys(resolvedType.values).map(quoted).join(" | ");
  else if (type === "bytes") itemType = isRequest ? "Uint8Array | string" : "Buffer";
  itemType ??= isRequest ? "string | number" : "string";
  if (name === nullableField && !isRequest) itemType += " | null";
  return repeated ? `${isRequest ? "readonly " : ""}${itemType}[]` : itemType;
}

function quoted(text: string): string {
  return JSON.stringify(text);
}

/** @throws Error if grpc/wire.ts does not support the field's type */
function computeTag({ id, name, type, resolvedType, repeated }: protobuf.Field): number {
  if (resolvedType instanceof protobuf.Type || type === "bytes" || type === "string") return id * 8 + 2;
  if (!repeated && (resolvedType !== null || /^(bool|uint32|u?int64)$/.test(type))) return id * 8;
  if (!repeated && (type === "double" || type === "float")) return id * 8 + (type === "double" ? 1 : 5);
  throw new Error(`${name}: a field of the type ${repeated ? "repeated " : ""}${type} can't be encoded`);
}

function emitWriter({ name, fieldsArray: fields }: protobuf.Type): string {
  const lines = fields.map((field) => {
    const { resolvedType: inner, type } = field;
    const tag = computeTag(field);
    const member = `message.${field.name}`;
    const write = (value: string): string => {
      if (inner instanceof protobuf.Type) return `writer.message(${tag}, ${value}, write${inner.name})`;
      if (inner !== null) return `writer.integer(${tag}, ${JSON.stringify(inner.values)}[${value}])`;
      if (type === "bool") return `writer.integer(${tag}, Number(${value}))`;
      if (type === "double") return `writer.double(${tag}, ${value})`;
      if (type === "float") throw new Error(`${field.name}: a request cannot have a float`);
      return `writer.${tag % 8 === 2 ? "bytes" : "integer"}(${tag}, ${value})`;
    };
    const written = field.repeated ? `for (const item of ${member}) ${write("item")}` : write(member);
    return `  if (${member} !== undefined) ${written};\n`;
  });
  const parameters = fields.length === 0 ? "" : `writer: Writer, message: types.${name}`;
  return `function write${name}(${parameters}): void {\n${lines.join("")}}\n`;
}

function emitReader({ name, fieldsArray: fields }: protobuf.Type): string {
  const start = fields.filter(({ partOf }) => partOf === null).map((field) => `${field.name}: ${emitDefault(field)}`);
  const cases = fields.map((field) => {
    const member = `message.${field.name}`;
    const value = emitReadValue(field);
    return `      case ${computeTag(field)}: ${field.repeated ? `${member}.push(${value})` : `${member} = ${value}`}; break;\n`;
  });
  return `function read${name}(reader: Reader, end: number): types.${name} {
  const message: types.${name} = { ${start.join(", ")} };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
${cases.join("")}      default: reader.skip(tag);
    }
  }
  return message;
}
`;
}

function emitReadValue({ type, resolvedType: inner }: protobuf.Field): string {
  if (inner instanceof protobuf.Type) return `read${inner.name}(reader, reader.end())`;
  // An unknown enum value from a newer server is read as the first value, like an absent one.
  if (inner !== null)
    return `(${JSON.stringify(inner.valuesById)} as const)[reader.number() as 0] ?? ${firstEnumName(inner)}`;
  const scalars: Readonly<Record<string, string>> = {
    bool: "reader.number() !== 0",
    uint32: "reader.number()",
    float: "reader.float()",
    bytes: "reader.bytes()",
    string: "reader.bytes().toString()",
  };
  return scalars[type] ?? `reader.decimal(${String(type === "int64")})`;
}

function firstEnumName({ valuesById }: protobuf.Enum): string {
  return quoted(valuesById[0] ?? "");
}

function emitDefault({ name, type, resolvedType: inner, repeated }: protobuf.Field): string {
  if (repeated) return "[]";
  if (inner instanceof protobuf.Type) return name === nullableField ? "null" : `no${inner.name}`;
  if (inner !== null) return firstEnumName(inner);
  const scalars: Readonly<Record<string, string>> = {
    bool: "false",
    bytes: "noBytes",
    string: '""',
    uint32: "0",
    float: "0",
  };
  return scalars[type] ?? '"0"';
}

/** Emits the empty messages that are the defaults of a response's fields, the innermost first. */
function emitEmptyMessages({ fieldsArray: fields }: protobuf.Type): string[] {
  return fields.flatMap(({ name, resolvedType: inner, repeated, partOf }) =>
    inner instanceof protobuf.Type && !repeated && partOf === null && name !== nullableField
      ? [...emitEmptyMessages(inner), `const no${inner.name} = read${inner.name}(new Reader(noBytes), 0);\n`]
      : [],
  );
}

function emitMethod({ name, parent, requestType, responseType }: protobuf.Method, protocol: Protocol): string {
  const path = `/${protocol.package}.${parent?.name ?? ""}/${name}`;
  return `export const ${name.replace(/^./, (first) => first.toLowerCase())}: Method<types.${requestType}, types.${responseType}> = {
  name: ${quoted(`${protocol.server} ${name}`)}, path: ${quoted(path)}, write: write${requestType}, read: read${responseType},
};
`;
}

if (import.meta.main) {
  for (const [path, text] of Object.values(protocols).flatMap((protocol) => [...generateFiles(protocol)])) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }
}
