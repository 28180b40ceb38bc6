/** The `quorumkit` commands that run Pulumi and install its prerequisites. They expose the toolchain scripts to any project. */
import { Option, type Command } from "commander";
import type { ImageTarget } from "@quorumkit/toolchain/image/names.ts";
import type { ImagesOptions } from "./images.ts";
import { type CliContext, collectStackNames, examples, withStack } from "./options.ts";
import type { Scripts } from "./toolchain.ts";

interface StackOptions {
  stack: string;
}

interface ConfirmOptions extends StackOptions {
  yes: boolean;
}

const imageTargets: readonly ImageTarget[] = ["node", "load-balancer"];

/** Adds `start`, `stop`, `replace-keys`, `tools` and `images`. */
export function addToolCommands(program: Command, { directory, print, warn }: CliContext): void {
  const printResult = async (work: () => Promise<string>) => {
    try {
      print(`${await work()}\n`);
    } catch (error) {
      const { withRemedies } = await import("@quorumkit/toolchain/installer/scripts.ts");
      throw withRemedies(error);
    }
  };

  withConfirmation(withStack(program.command("start")))
    .description(
      "Install missing tools (Pulumi, its plugins, etcd, images), then run `pulumi up` for a stack. Safe to run " +
        "again: it applies only the differences and restarts any node that has died.",
    )
    .option("--refresh", "read the real resources first, and recreate those that were deleted outside Pulumi", false)
    .option("--json", "print the stack outputs as JSON on stdout, and everything else on stderr", false)
    .action(({ stack, refresh, json, yes }: ConfirmOptions & { refresh: boolean; json: boolean }) =>
      printResult(async () => {
        const { startStack } = await script("stack.mjs");
        const project = await requireProject(directory);
        await ensureImages(project, stack);
        if (refresh) await ensureProvider(warn);
        return startStack({ project, stack, refresh, json, yes, stop: formatCommand("stop", stack) });
      }),
    );

  withConfirmation(withStack(program.command("stop")))
    .description(
      "Run `pulumi destroy` for a stack. The data and the generated keys are kept unless the stack was deployed with keep_data: false.",
    )
    .option("--delete-keys", "also delete the keys and the record of the data, so that the state is empty", false)
    .action(({ stack, yes, deleteKeys }: ConfirmOptions & { deleteKeys: boolean }) =>
      printResult(async () => {
        const { stopStack } = await script("stack.mjs");
        const project = await requireProject(directory);
        await ensureProvider(warn);
        return stopStack({ project, stack, yes, deleteKeys, start: formatCommand("start", stack) });
      }),
    );

  withConfirmation(withStack(program.command("replace-keys")))
    .description(
      "Rotate the CA, node certificates, join token, admin token and backup password while the cluster keeps " +
        "serving. Use it if a node or one of its files was compromised.",
    )
    .action(({ stack, yes }: ConfirmOptions) =>
      printResult(async () => {
        const { replaceKeys } = await script("stack.mjs");
        return replaceKeys({ project: await requireProject(directory), stack, yes });
      }),
    );

  withStack(program.command("tools"))
    .description(
      "Install the tools that a stack needs and print their paths, so that you can run `pulumi up` directly.",
    )
    .action(({ stack }: StackOptions) =>
      printResult(async () => {
        const { installTools } = await script("stack.mjs");
        const project = await requireProject(directory);
        await ensureProvider(warn);
        return installTools({ project, stack });
      }),
    );

  program
    .command("images")
    .description(
      "Build the node image (which includes etcd) and the load balancer image with Docker, and optionally push them. " +
        "Requires Linux, and builds for this host's CPU architecture. Each image contains a CycloneDX SBOM. " +
        "With --push, a released package copies the images of its release instead, which needs neither Docker nor Linux.",
    )
    .addOption(new Option("--target <target>", "build only this image").choices(imageTargets))
    .option("--no-cache", "build without the Docker build cache, even in a released package")
    .option(
      "--push <registry>",
      "push to <registry>/node and <registry>/load-balancer with Docker's credentials, and print the digests",
    )
    .option("--stack <stack>", "with --push: set the images in Pulumi.<stack>.yaml; can be repeated", collectStackNames)
    .addOption(
      new Option(
        "--architecture <architecture>",
        "of the hosts that will run the images (default with --push: amd64)",
      ).choices(["amd64", "arm64"]),
    )
    .addHelpText("after", examples(["images", "images --push ghcr.io/acme/quorumkit --stack prod"]))
    .action((options: ImagesOptions) =>
      printResult(async () => (await import("./images.ts")).runImages(options, directory)),
    );
}

/** Adds `--yes` to a command that can delete data. */
function withConfirmation(command: Command): Command {
  return command
    .option("--yes", "do not ask for confirmation before deleting", false)
    .addHelpText(
      "after",
      "\nBefore it deletes data, or resources that quorumkit does not own, the command lists them and asks for confirmation.\n" +
        "Without a terminal, it lists them and proceeds.",
    );
}

function formatCommand(command: string, stack: string): string {
  return `npx quorumkit ${command}${stack === "dev" ? "" : ` --stack ${stack}`}`;
}

async function requireProject(directory: string): Promise<string> {
  const { findProject } = await script("project.mjs");
  const project = findProject(directory);
  if (project !== undefined) return project;
  throw new Error(
    `no Pulumi project found: there is no Pulumi.yaml in ${directory} or its parent directories.\nFix: change to a project directory, or create a project: npx quorumkit init`,
  );
}

/** Installs the provider. `destroy` and `refresh` need it too, but do not run the program that would install it. */
async function ensureProvider(warn: CliContext["warn"]): Promise<void> {
  const { installProvider } = await import("@quorumkit/components/internal/resources/host/provider-plugin.ts");
  const { pulumiHome } = await script("locate.mjs");
  const warning = installProvider(pulumiHome());
  if (warning !== undefined) warn(warning);
}

/** Builds missing images, because the stack's containers use images that are not published. */
async function ensureImages(project: string, stack: string): Promise<void> {
  const { checkStackFile, detectNeeds, readStackSource } = await script("project.mjs");
  checkStackFile(stack, project);
  const text = readStackSource(stack, project);
  if (!detectNeeds(text).includes("docker")) return;
  const { buildMissingImages } = await import("@quorumkit/toolchain/image/images.ts");
  await buildMissingImages(text);
}

async function script<Name extends keyof Scripts>(name: Name): Promise<Scripts[Name]> {
  const { loadScript } = await import("./toolchain.ts");
  return loadScript(name);
}
