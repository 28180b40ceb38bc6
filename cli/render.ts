/** `quorumkit render`: writes the objects of a Kubernetes stack as plain manifests, for GitOps. */
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { shellQuote, writeYaml } from "@quorumkit/schema";
import { describeExposure } from "@quorumkit/components/internal/plan/access.ts";
import {
  collectOutputFiles,
  type OutputFile,
} from "@quorumkit/components/internal/targets/compose/file/output-files.ts";
import { getPublicListeners } from "@quorumkit/components/internal/targets/kubernetes/addons/index.ts";
import { discoverKubernetes } from "@quorumkit/components/internal/targets/kubernetes/discover.ts";
import { certificateSubjects, getConnection } from "@quorumkit/components/internal/targets/kubernetes/preflight.ts";
import type { PlannedObject } from "@quorumkit/components/internal/targets/kubernetes/object.ts";
import {
  getRequiredMaterials,
  planKubernetes,
  resolveObjects,
} from "@quorumkit/components/internal/targets/kubernetes/plan.ts";
import { defaultCertificatesFile, ensureMaterials, ensureNameKey } from "./materials.ts";
import { materialsDirectory, claimDirectory, writeDirectory } from "./output-directory.ts";
import { openPlainStack } from "./stack.ts";
import { block, type CliContext } from "./options.ts";

export interface RenderOptions {
  stack: string;
  output: string;
  discover: boolean;
  json: boolean;
}

/** The result of a run, as `--json` prints it. */
interface Report {
  directory: string;
  objects: { kind: string; name: string; file: string; secret: boolean }[];
  commands: string[];
  notes: string[];
}

/** The kustomize entry point. `kubectl apply --filename` would treat kustomization.yaml as a manifest. */
const mainFile = "Kustomization";

/** A copy of namespace.yaml: `kubectl apply --filename` applies a directory in alphabetical order. */
const firstFile = "00-namespace.yaml";

/** Lists the files that must not be committed unencrypted. */
const ignoredFile = ".gitignore";

/** Tokens and certificates generated for one directory would not match those of any other region. */
const regionsNeedPulumi = {
  severity: "error",
  path: "regions.mode",
  message: "quorumkit render does not support regions.mode: deploy a region with pulumi up",
  want: "no value",
  rule: "render-makes-no-region",
} as const;

export async function renderCommand(options: RenderOptions, context: CliContext): Promise<void> {
  const report = await render(options, context);
  context.print(options.json ? `${JSON.stringify(report, null, 2)}\n` : formatReport(report));
}

async function render({ stack, output, discover }: RenderOptions, context: CliContext): Promise<Report> {
  const { cluster, overrides, accept, warnOf } = await openPlainStack(stack, "kubernetes", context);
  const validation = planKubernetes(cluster, undefined, overrides);
  warnOf(validation.warnings);
  let plan = accept(validation);
  if (plan.part !== undefined) accept({ value: undefined, errors: [regionsNeedPulumi] });
  if (discover) plan = accept(planKubernetes(cluster, await discoverKubernetes(getConnection(plan)), overrides));

  const clusterName = plan.spec.name;
  const path = resolve(context.directory, output);
  const directory = await claimDirectory(path, { cluster: clusterName, kind: "kubernetes" });
  const { materialsPath } = directory;
  const { secretNames, certificates } = getRequiredMaterials(plan);
  const wanted = {
    secretNames: secretNames,
    // `kubectl apply --recursive` would treat a .json file as a manifest. Directories from earlier releases keep their CA in
    // a .json file.
    ...(existsSync(join(materialsPath, defaultCertificatesFile)) ? {} : { certificatesFile: "certificates" }),
    ...(certificates ? { certificates: { clusterName, nodes: certificateSubjects(plan) } } : {}),
  };
  const { texts, notes } = await ensureMaterials(materialsPath, wanted, context.now);
  const nameKey = secretNames.includes("join-token") ? {} : { "name-key": await ensureNameKey(materialsPath) };
  const objects = resolveObjects(plan, { ...texts, ...nameKey });
  await writeDirectory(directory, toFiles(objects));
  return {
    directory: path,
    objects: objects.map((object) => ({
      kind: object.manifest.kind,
      name: object.manifest.metadata.name,
      file: getFilePath(object),
      secret: object.secret === true,
    })),
    commands: [
      `kubectl apply --server-side --filename ${shellQuote(path)} --filename ${shellQuote(join(path, "secrets"))}`,
    ],
    notes: [
      ...notes,
      ...(describeExposure(plan.spec, getPublicListeners(plan)) ?? []),
      `${materialsDirectory}/ and secrets/ contain secrets and are ignored by git: encrypt any file from secrets/ before you commit it, and protect and back up ${materialsDirectory}/ like the Pulumi state`,
    ],
  };
}

function toFiles(objects: readonly PlannedObject[]) {
  const files = objects.map((object): OutputFile => ({
    path: getFilePath(object),
    text: writeYaml(object.manifest, { lineWidth: 120 }),
    secret: object.secret === true,
  }));
  const resources = files.filter(({ secret }) => !secret).map(({ path }) => path);
  const kustomization = { apiVersion: "kustomize.config.k8s.io/v1beta1", kind: "Kustomization", resources };
  const notice =
    "# Generated by `quorumkit render`. Do not edit: the next run overwrites this file. Change the stack file instead.\n";
  return collectOutputFiles({ path: mainFile, text: `${notice}${writeYaml(kustomization)}`, secret: false }, [
    ...files,
    ...files.filter(({ path }) => path === "namespace.yaml").map((file) => ({ ...file, path: firstFile })),
    { path: ignoredFile, text: `/${materialsDirectory}/\n/secrets/\n`, secret: false },
  ]);
}

function getFilePath({ key, secret }: PlannedObject): string {
  return secret === true ? `secrets/${key}.yaml` : `${key}.yaml`;
}

function formatReport({ directory, objects, commands, notes }: Report): string {
  return [
    `Wrote ${objects.length} objects to ${directory}:`,
    ...objects.map(({ kind, name, file, secret }) => `  ${file}  ${kind} ${name}${secret ? " (secret)" : ""}`),
    ...block("Notes:", notes),
    ...block("Apply:", commands),
    "",
  ].join("\n");
}
