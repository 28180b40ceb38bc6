/**
 * Generates the message types of etcd.proto, and each method's request encoder and response decoder. 64-bit integers become
 * decimal strings, bytes become Buffers and enums become names. Comments are copied. Run by `npm run generate`.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import protobuf from "protobufjs";

const folder = join(import.meta.dirname, "..", "..", "..", "node-runtime", "store", "etcd");
export const protocolFile = join(folder, "etcd.proto");

/** Returns the generated sources by path. */
export function etcdFiles(): Map<string, string> {
  const { root } = protobuf.parse(readFileSync(protocolFile, "utf8"), { keepCase: true, alternateCommentMode: true });
  const services = (root.resolveAll().lookup("etcdserverpb") as protobuf.Namespace).nestedArray;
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
  const head = "// Made from ../etcd.proto by `npm run generate`.\n";
  const imports = `import { type Method, noBytes, Reader, type Writer } from "../grpc/wire.ts";\nimport type * as types from "./messages.ts";\n`;
  const code = [...messages].map(([type, isRequest]) => (isRequest ? writerOf(type) : readerOf(type)));
  const defaults = new Set([...messages].flatMap(([type, isRequest]) => (isRequest ? [] : defaultsOf(type))));
  return new Map([
    [join(folder, "generated", "messages.ts"), [head, ...[...messages].map(interfaceOf)].join("\n")],
    [
      join(folder, "generated", "methods.ts"),
      [head + imports, ...code, ...defaults, ...methods.map(methodOf)].join("\n"),
    ],
  ]);
}

function interfaceOf([type, isRequest]: [protobuf.Type, boolean]): string {
  const fields = type.fieldsArray.map((field) => {
    const comment = field.comment === null ? "" : `  /** ${field.comment} */\n`;
    const mayMiss = isRequest || field.partOf !== null;
    return `${comment}  ${field.name}${mayMiss ? "?" : ""}: ${typeOf(field, isRequest)};\n`;
  });
  return `export interface ${type.name} {\n${fields.join("")}}\n`;
}

/** The only message field that may be absent from a response. */
const nullable = "prev_kv";

function typeOf({ name, type, resolvedType, repeated }: protobuf.Field, isRequest: boolean): string {
  const scalars: Readonly<Record<string, string>> = { bool: "boolean", uint32: "number", string: "string" };
  let one = resolvedType?.name ?? scalars[type];
  if (resolvedType instanceof protobuf.Enum) one = Object.keys(resolvedType.values).map(quoted).join(" | ");
  else if (type === "bytes") one = isRequest ? "Uint8Array | string" : "Buffer";
  one ??= isRequest ? "string | number" : "string";
  if (name === nullable && !isRequest) one += " | null";
  return repeated ? `${isRequest ? "readonly " : ""}${one}[]` : one;
}

function quoted(text: string): string {
  return JSON.stringify(text);
}

/** @throws Error if grpc/wire.ts does not support the field's type */
function tagOf({ id, name, type, resolvedType, repeated }: protobuf.Field): number {
  if (resolvedType instanceof protobuf.Type || type === "bytes" || type === "string") return id * 8 + 2;
  if (!repeated && (resolvedType !== null || /^(bool|uint32|u?int64)$/.test(type))) return id * 8;
  throw new Error(`${name}: a field of the type ${repeated ? "repeated " : ""}${type} can't be encoded`);
}

function writerOf({ name, fieldsArray: fields }: protobuf.Type): string {
  const lines = fields.map((field) => {
    const { resolvedType: inner, type } = field;
    const [tag, member] = [tagOf(field), `message.${field.name}`];
    const write = (value: string): string => {
      if (inner instanceof protobuf.Type) return `writer.message(${tag}, ${value}, write${inner.name})`;
      if (inner !== null) return `writer.integer(${tag}, ${JSON.stringify(inner.values)}[${value}])`;
      if (type === "bool") return `writer.integer(${tag}, Number(${value}))`;
      return `writer.${tag % 8 === 2 ? "bytes" : "integer"}(${tag}, ${value})`;
    };
    const written = field.repeated ? `for (const item of ${member}) ${write("item")}` : write(member);
    return `  if (${member} !== undefined) ${written};\n`;
  });
  const parameters = fields.length === 0 ? "" : `writer: Writer, message: types.${name}`;
  return `function write${name}(${parameters}): void {\n${lines.join("")}}\n`;
}

function readerOf({ name, fieldsArray: fields }: protobuf.Type): string {
  const start = fields.filter(({ partOf }) => partOf === null).map((field) => `${field.name}: ${defaultOf(field)}`);
  const cases = fields.map((field) => {
    const [member, value] = [`message.${field.name}`, valueOf(field)];
    return `      case ${tagOf(field)}: ${field.repeated ? `${member}.push(${value})` : `${member} = ${value}`}; break;\n`;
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

function valueOf({ type, resolvedType: inner }: protobuf.Field): string {
  if (inner instanceof protobuf.Type) return `read${inner.name}(reader, reader.end())`;
  // An unknown enum value from a newer etcd is read as the first value, like an absent one.
  if (inner !== null)
    return `(${JSON.stringify(inner.valuesById)} as const)[reader.number() as 0] ?? ${firstOf(inner)}`;
  const scalars: Readonly<Record<string, string>> = {
    bool: "reader.number() !== 0",
    uint32: "reader.number()",
    bytes: "reader.bytes()",
    string: "reader.bytes().toString()",
  };
  return scalars[type] ?? `reader.decimal(${String(type === "int64")})`;
}

function firstOf({ valuesById }: protobuf.Enum): string {
  return quoted(valuesById[0] ?? "");
}

function defaultOf({ name, type, resolvedType: inner, repeated }: protobuf.Field): string {
  if (repeated) return "[]";
  if (inner instanceof protobuf.Type) return name === nullable ? "null" : `no${inner.name}`;
  if (inner !== null) return firstOf(inner);
  const scalars: Readonly<Record<string, string>> = { bool: "false", uint32: "0", bytes: "noBytes", string: '""' };
  return scalars[type] ?? '"0"';
}

/** Emits the empty messages that are the defaults of a response's fields. */
function defaultsOf({ fieldsArray: fields }: protobuf.Type): string[] {
  return fields.flatMap(({ name, resolvedType: inner, repeated, partOf }) =>
    inner instanceof protobuf.Type && !repeated && partOf === null && name !== nullable
      ? [`const no${inner.name} = read${inner.name}(new Reader(noBytes), 0);\n`]
      : [],
  );
}

function methodOf({ name, parent, requestType, responseType }: protobuf.Method): string {
  const path = `/etcdserverpb.${parent?.name ?? ""}/${name}`;
  return `export const ${name.replace(/^./, (first) => first.toLowerCase())}: Method<types.${requestType}, types.${responseType}> = {
  name: ${quoted(name)}, path: ${quoted(path)}, write: write${requestType}, read: read${responseType},
};
`;
}

if (import.meta.main) {
  for (const [path, text] of etcdFiles()) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }
}
