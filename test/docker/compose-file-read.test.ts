/** Compose files and Swarm stacks, as Docker's own tools parse them. */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, describe, test } from "node:test";
import fc from "fast-check";
import { parse } from "yaml";
import { composeFile, swarmStack, type OutputFiles } from "../../components/targets/compose/file/index.ts";
import { arbitraryPlan, fullPlan, materials, requests } from "../../components/targets/compose/file/testing/plans.ts";
import { planCompose } from "../../components/targets/compose/spec.ts";
import type { PlannedService, ServicePlan } from "../../components/plan/service.ts";
import { run } from "../support/command.ts";
import { temporaryFolder } from "../support/temporary.ts";

const compose = process.env["QUORUMKIT_DOCKER_COMPOSE"] ?? "docker-compose";
const cli = process.env["QUORUMKIT_DOCKER_CLI"] ?? "docker";
const temporary = temporaryFolder();
const folder = temporary.path;

after(() => {
  temporary[Symbol.dispose]();
});

/** The checked parts of a file that Docker's tools have parsed. */
interface ParsedConfig {
  services: Record<
    string,
    {
      image: string;
      command: string[] | null;
      environment?: Record<string, string>;
      labels: Record<string, string>;
      healthcheck?: { test: string[] };
      deploy?: { resources?: { reservations?: Record<string, unknown> } };
    }
  >;
}

/** Writes a plan's files to a separate directory, and returns the path of the main file. */
function writePlan(name: string, { main, files }: OutputFiles): string {
  for (const { path, text } of files) {
    const file = join(folder, name, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }
  return join(folder, name, main);
}

/** Parses a file with Compose. Its output is again a Compose file, so `$` is doubled. */
async function readByCompose(file: string): Promise<ParsedConfig> {
  const text = await run(compose, ["--file", file, "config", "--format", "json"]);
  return JSON.parse(text, (_key, value: unknown) =>
    typeof value === "string" ? value.replaceAll("$$", "$") : value,
  ) as ParsedConfig;
}

/** Parses a file with `docker stack`. Its YAML has unquoted strings that other parsers read as numbers. */
async function readByStack(file: string): Promise<ParsedConfig> {
  const parsed = parse(await run(cli, ["stack", "config", "--compose-file", file]), {
    schema: "failsafe",
  }) as ParsedConfig;
  for (const { environment = {} } of Object.values(parsed.services)) {
    for (const [name, text] of Object.entries(environment)) environment[name] = expanded(text);
  }
  return parsed;
}

/** Swarm then evaluates each variable as a template, whose only permitted action is the escape for two braces. */
function expanded(template: string): string {
  const texts = template.split('{{"{{"}}');
  assert.ok(!texts.some((text) => text.includes("{{")), template);
  return texts.join("{{");
}

/** The tools reject some values that a real plan cannot have: invalid image names and unrealistic sizes. */
function sanitizePlan(plan: ServicePlan): ServicePlan {
  const services = plan.services.map((service): PlannedService => {
    const texts = (list: readonly string[]) => list.map((text) => text.toWellFormed());
    const { healthCheck, command } = service;
    return {
      ...service,
      image: { ...service.image, name: "example/image:1" },
      command: texts(command),
      healthCheck: { ...healthCheck, command: texts(healthCheck.command) },
      environment: Object.fromEntries(
        Object.entries(service.environment).map(([name, value]) => [
          name,
          { ...value, text: value.text.toWellFormed() },
        ]),
      ),
      temporary: service.temporary.map((each) => ({ ...each, size: "64m" })),
    };
  });
  return { ...plan, services };
}

function getReservations({ services }: ParsedConfig, name: string): Record<string, unknown> {
  return services[name]?.deploy?.resources?.reservations ?? {};
}

function compare(parsed: ParsedConfig, plan: ServicePlan): void {
  for (const service of plan.services) {
    const read = parsed.services[service.name];
    assert.ok(read, service.name);
    assert.equal(read.image, service.image.name);
    assert.deepEqual(read.command ?? [], service.command);
    const environment = Object.entries(service.environment).map(([name, { text }]) => [name, text]);
    assert.deepEqual(read.environment ?? {}, Object.fromEntries(environment));
    assert.equal(read.labels["quorumkit.restart-checksum"], service.checksum);
    const { command } = service.healthCheck;
    assert.deepEqual(read.healthcheck?.test.slice(-command.length) ?? [], command);
  }
}

describe("Docker's tools parse the files as intended", () => {
  test("a plan that uses every feature", async () => {
    compare(await readByCompose(writePlan("full", composeFile(fullPlan, materials))), fullPlan);
    compare(await readByStack(writePlan("full", swarmStack(fullPlan, materials, requests))), fullPlan);
  });

  test("model servers with GPUs, which Swarm declares differently", async () => {
    const gpus = { count: 2 };
    const args = {
      name: "models",
      system: "ollamamax",
      members: 3,
      modelServers: { gpus },
      target: { kind: "compose" },
    };
    const { value, errors } = planCompose(args);
    assert.deepEqual(errors, []);
    assert.ok(value);
    const plan = value.services;
    const from = plan.services.flatMap(({ files }) =>
      files.flatMap((each) => each.files.map(({ content }) => content)),
    );
    const names = from.flatMap((content) => ("from" in content ? [content.from] : []));
    const created = { nameKey: "a key", texts: Object.fromEntries(names.map((name) => [name, "made up"])) };
    const compose = await readByCompose(writePlan("models", composeFile(plan, created)));
    compare(compose, plan);
    assert.deepEqual(getReservations(compose, "models-1-ollama")["devices"], [
      { driver: "nvidia", count: 2, capabilities: ["gpu"] },
    ]);
    const stack = await readByStack(writePlan("models", swarmStack(plan, created, requests)));
    compare(stack, plan);
    assert.deepEqual(getReservations(stack, "models-1-ollama")["generic_resources"], [
      { discrete_resource_spec: { kind: "NVIDIA-GPU", value: "2" } },
    ]);
  });

  test("any plan", async () => {
    let number = 0;
    await fc.assert(
      fc.asyncProperty(arbitraryPlan.map(sanitizePlan), async (plan) => {
        const name = `any-${(number += 1)}`;
        compare(await readByCompose(writePlan(name, composeFile(plan, materials))), plan);
        compare(await readByStack(writePlan(name, swarmStack(plan, materials, requests))), plan);
      }),
      { numRuns: 40 },
    );
  });
});

test("secret variables keep every character", async () => {
  const [service] = fullPlan.services;
  assert.ok(service);
  const character = fc.constantFrom(
    "\\",
    "'",
    '"',
    "$",
    "`",
    "{",
    "}",
    "(",
    ")",
    "#",
    "=",
    "!",
    "%",
    "n",
    "0",
    ":",
    " ",
    "\n",
    "é",
  );
  const tricky = fc.string({ unit: character, maxLength: 6 });
  const values = [
    "\\",
    "\\'",
    "a\\",
    "'",
    '"',
    "$A",
    "${A:?}",
    "$$",
    '\\"$\\',
    "",
    " ",
    "\n",
    ...fc.sample(tricky, 400),
  ];
  const variables = values.map((text, index) => [`A${index}`, { text, secret: true }] as const);
  const plan: ServicePlan = { ...fullPlan, services: [{ ...service, environment: Object.fromEntries(variables) }] };
  compare(await readByCompose(writePlan("secret", composeFile(plan, materials))), plan);
  const lines = variables.filter(([, { text }]) => !/[\r\n]/.test(text));
  const flat: ServicePlan = { ...fullPlan, services: [{ ...service, environment: Object.fromEntries(lines) }] };
  compare(await readByStack(writePlan("secret", swarmStack(flat, materials, requests))), flat);
});
