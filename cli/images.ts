/** `quorumkit images`: builds the images, pushes them, and sets them in stack files. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { layer, mapAt, readLocated } from "@quorumkit/schema";
import { clusterKey } from "@quorumkit/components/internal/plan/stack-file/config.ts";
import { provideImages, type ImagesResult } from "@quorumkit/toolchain/image/images.ts";
import { type Architecture, type ImageTarget, imageTargets } from "@quorumkit/toolchain/image/names.ts";
import { Problem } from "@quorumkit/toolchain/installer/scripts.ts";
import { block } from "./options.ts";
import { isGlobal, openStack, readStack } from "./stack.ts";

export interface ImagesOptions {
  target?: ImageTarget | undefined;
  cache: boolean;
  /** The registry. */
  push?: string | undefined;
  stack?: readonly string[] | undefined;
  architecture?: Architecture | undefined;
  /** The folder in which to keep the build context and the SBOMs. */
  output?: string;
}

type References = ImagesResult["references"];

/** The option that names each image, in the file format. */
type ImageOptions = Partial<Record<ImageTarget, string>>;

const kubernetesOptions: ImageOptions = { node: "target.kubernetes.image", "load-balancer": "load_balancer.image" };

/**
 * Returns the report to print. `build` is replaceable in tests.
 * @throws Problem with remedies
 */
export async function runImages(options: ImagesOptions, directory: string, build = provideImages): Promise<string> {
  const { target, cache, push, stack: stacks = [], output } = options;
  if (push === undefined && stacks.length > 0) {
    throw new Problem("Setting the images", "--stack requires --push", ["add --push REGISTRY"]);
  }
  // A mistake in a stack is reported before the build, which takes minutes.
  const placeholders = { node: "node", "load-balancer": "load-balancer" };
  for (const stack of stacks) await editStack(stack, directory, placeholders);
  const { summary, references } = await build({
    targets: target === undefined ? imageTargets : [target],
    fresh: !cache,
    registry: push === undefined ? undefined : { name: push },
    // Pushed images run on other hosts, and most of those have x86 CPUs.
    architecture: options.architecture ?? (push === undefined ? undefined : "amd64"),
    ...(output === undefined ? {} : { output }),
  });
  const lines = [summary];
  for (const stack of stacks) {
    const { path, text, settings } = await editStack(stack, directory, references);
    writeFileSync(join(directory, path), text);
    lines.push(...block(`Set in ${path}:`, formatSettings(settings)));
  }
  if (push !== undefined && stacks.length === 0) {
    const title = "To use the images on Kubernetes, run this again with --stack NAME, or set these options:";
    lines.push(...block(title, formatSettings(listSettings(kubernetesOptions, references))));
  }
  return lines.join("\n");
}

function listSettings(options: ImageOptions, references: References): [string, string][] {
  return imageTargets.flatMap((target): [string, string][] => {
    const option = options[target];
    const reference = references[target];
    return option === undefined || reference === undefined ? [] : [[option, reference]];
  });
}

function formatSettings(settings: readonly [string, string][]): string[] {
  return settings.map(([option, reference]) => `${option}: ${reference}`);
}

/** Returns the text of a stack file with the images set. It writes nothing. */
async function editStack(stack: string, directory: string, references: References) {
  const step = `Setting the images of stack "${stack}"`;
  let source: ReturnType<typeof openStack>;
  try {
    source = openStack(stack, { directory });
  } catch (error) {
    throw new Problem(step, (error as Error).message, []);
  }
  const { path } = source;
  const manually = "run this without --stack, and set the printed references yourself";
  const { plan, hasCluster } = await readStack(source);
  if (plan === undefined) {
    throw hasCluster
      ? new Problem(step, `${path} has errors or encrypted options`, [
          `check it: npx quorumkit validate ${path}`,
          manually,
        ])
      : new Problem(step, `${path} has no readable ${clusterKey}`, [manually]);
  }
  const { target, loadBalancer } = plan.spec;
  if (isGlobal(plan.spec) || (target.kind !== "kubernetes" && target.kind !== "compose")) {
    const reason = `${path} deploys no cluster on Kubernetes or Compose`;
    throw new Problem(step, reason, ["choose a different stack with --stack", manually]);
  }
  const node = `target.${target.kind}.image`;
  const settings = listSettings(loadBalancer.enabled ? { ...kubernetesOptions, node } : { node }, references);
  const text = setOptions(source.text, settings, path.endsWith(".json"));
  if (text !== undefined) return { path, text, settings };
  throw new Problem(step, `${path} cannot be edited without changing other values`, [manually]);
}

/** Keeps the comments. Returns undefined if the edit would change anything else, as it can with YAML anchors. */
function setOptions(text: string, settings: readonly [string, string][], isJson: boolean): string | undefined {
  const { tree, value } = readLocated(text, [], "pulumi");
  let expected = value as Record<string, unknown>;
  try {
    for (const [option, reference] of settings) {
      const path = ["config", clusterKey, ...option.split(".")];
      tree.setIn(path, reference);
      expected = layer(expected, mapAt(path.reduceRight<unknown>((inner, key) => ({ [key]: inner }), reference)));
    }
  } catch {
    // A value on the path is an alias or a string.
    return undefined;
  }
  const edited = isJson ? `${JSON.stringify(expected, null, 2)}\n` : tree.toString({ lineWidth: 0 });
  return isDeepStrictEqual(readLocated(edited, [], "pulumi").value, expected) ? edited : undefined;
}
