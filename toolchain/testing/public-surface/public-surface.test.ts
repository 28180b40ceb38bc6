/**
 * Public names keep working in every later release. Each file in snapshots/ lists one kind of them and may only grow.
 * Resource names have their own list (resource-list/), and stored formats their fixtures.
 */
import assert from "node:assert/strict";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import * as schema from "@quorumkit/schema";
import { buildProgram as buildCli } from "../../../cli/program.ts";
import { buildProgram as buildNodeCli } from "../../../node-runtime/cli/program.ts";
import { listErrorCodes } from "../../release/docs/reference/errors.ts";
import { listExports } from "./exports.ts";

const root = join(import.meta.dirname, "../../..");

const errorCodes = await listErrorCodes();
const readJson = (file: string) => JSON.parse(readFileSync(join(root, file), "utf8")) as Json;

interface Json {
  [key: string]: Json | undefined;
}

const entries = (map: Json | undefined) => Object.entries(map ?? {}) as [string, Json][];

function listFlags(command: ReturnType<typeof buildCli>, parent = ""): string[] {
  const path = `${parent}${command.name()} `;
  const flags = command.options.flatMap(({ short, long }) => [short, long].filter((flag) => flag !== undefined));
  return [
    ...[command.name(), ...command.aliases()].map((name) => parent + name),
    ...flags.map((flag) => path + flag),
    ...command.commands.flatMap((child) => listFlags(child, path)),
  ];
}

/** The paths of all properties and parameters in a part of an OpenAPI document. */
function listFields(part: unknown, path = ""): string[] {
  if (typeof part !== "object" || part === null) return [];
  const { properties, in: location, name, ...rest } = part as Json;
  return [
    ...(typeof location === "string" ? [`${String(location)}:${name as unknown as string}`] : []),
    ...entries(properties).flatMap(([key, value]) => [path + key, ...listFields(value, `${path}${key}.`)]),
    ...Object.values(rest).flatMap((child) => listFields(child, path)),
  ];
}

function listRoutes({ paths, components }: Json): string[] {
  const operations = entries(paths).flatMap(([path, methods]) =>
    entries(methods).map(([method, operation]): [string, Json] => [`${method.toUpperCase()} ${path}`, operation]),
  );
  return [...operations, ...entries(components?.["schemas"])].flatMap(([name, part]) => [
    name,
    ...listFields(part).map((field) => `${name} ${field}`),
  ]);
}

function listTypeTokens(): string[] {
  const sources = globSync("components/**/*.ts", { cwd: root, exclude: ["**/*.test.ts", "**/testing/**"] });
  const { resources } = readJson("components/generated/provider-schema.json");
  return [
    ...sources.flatMap((file) => readFileSync(join(root, file), "utf8").match(/\bquorumkit:\w+:[A-Z]\w+/g) ?? []),
    ...entries(resources).flatMap(([token, { inputProperties, properties }]) => [
      ...entries(inputProperties).map(([name]) => `${token} input ${name}`),
      ...entries(properties).map(([name]) => `${token} output ${name}`),
    ]),
  ];
}

const surface = {
  // Includes the alert names, as the values of the type AlertName.
  exports: () => listExports(root),
  options: () =>
    Object.entries({ cluster: schema.clusterSpecSchema, node: schema.nodeConfigSchema }).flatMap(([model, options]) =>
      schema.listOptions(options).map(({ path }) => `${model} ${schema.wirePath(path)}`),
    ),
  environment: () => entries(readJson("schema/generated/environment.json")).map(([name]) => name),
  commands: () => [...listFlags(buildCli({} as never, undefined)), ...listFlags(buildNodeCli({} as never))],
  routes: () => globSync("docs/openapi*.json", { cwd: root }).flatMap((file) => listRoutes(readJson(file))),
  "error-codes": () => errorCodes.map(({ code, status }) => `${code} ${status}`),
  metrics: () => schema.systemNames.flatMap((system) => schema.listMetrics(system).map(({ name }) => name)),
  "type-tokens": listTypeTokens,
};

for (const [kind, list] of Object.entries(surface)) {
  test(`no public name is removed or renamed: ${kind}`, () => {
    const file = join(import.meta.dirname, "snapshots", `${kind}.txt`);
    const released = new Set(readFileSync(file, "utf8").split("\n").filter(Boolean));
    const current = new Set(list());
    assert.deepEqual(
      [...released].filter((name) => !current.has(name)),
      [],
    );
    if (current.size === released.size) return;
    assert.notEqual(process.env["CI"], "true", `there are new public names: run this test locally and commit ${file}`);
    writeFileSync(file, `${[...current].sort().join("\n")}\n`);
  });
}
