/** The `quorumkit` commands that run Pulumi and install its prerequisites. They expose the toolchain scripts to any project. */
import { Option, type Command } from "commander";
import type { ImageTarget } from "@quorumkit/toolchain/image/names.ts";
import { type CliContext, withStack } from "./options.ts";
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
    print(`${await withErrorHints(work)}\n`);
  };

  withConfirmation(withStack(program.command("start")))
    .description(
      "Get what is missing (Pulumi, its plugins, etcd, images), then run `pulumi up` for a stack. Run it again at any " +
        "time: it changes only what differs, and starts a node that has died.",
    )
    .option("--json", "print the outputs of the stack as JSON, and everything else on stderr", false)
    .action(({ stack, json, yes }: ConfirmOptions & { json: boolean }) =>
      printResult(async () => {
        const { startStack } = await script("stack.mjs");
        const project = await requireProject(directory);
        await ensureImages(project, stack);
        return startStack({ project, stack, json, yes, stop: formatCommand("stop", stack) });
      }),
    );

  withConfirmation(withStack(program.command("stop")))
    .description(
      "Run `pulumi destroy` for a stack. The data of its nodes is kept unless it was deployed with keep_data: false.",
    )
    .action(({ stack, yes }: ConfirmOptions) =>
      printResult(async () => {
        const { stopStack } = await script("stack.mjs");
        const project = await requireProject(directory);
        await ensureProvider(warn);
        return stopStack({ project, stack, yes, start: formatCommand("start", stack) });
      }),
    );

  withConfirmation(withStack(program.command("replace-keys")))
    .description(
      "Replace what every node knows, while the cluster serves: certificates with their authority, join token, admin " +
        "token and the password of backups. For a node that was stolen, or a file of one that got out.",
    )
    .action(({ stack, yes }: ConfirmOptions) =>
      printResult(async () => {
        const { replaceKeys } = await script("stack.mjs");
        return replaceKeys({ project: await requireProject(directory), stack, yes });
      }),
    );

  withStack(program.command("tools"))
    .description("Get what a stack needs, and say where it is. A plain `pulumi up` works afterwards.")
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
      "Build the container images of the node, with etcd inside, and of the load balancer, by docker. Each says what it " +
        "is made of (CycloneDX).",
    )
    .addOption(new Option("--target <target>", "build one of them").choices(imageTargets))
    .option("--no-cache", "build every step again; without it unchanged steps are taken over")
    .action(({ target, cache }: { target?: ImageTarget; cache: boolean }) =>
      printResult(async () => {
        const { buildImages } = await import("@quorumkit/toolchain/image/images.ts");
        return buildImages({ targets: target === undefined ? imageTargets : [target], fresh: !cache });
      }),
    );
}

/** Adds `--yes` to a command that can delete data. */
function withConfirmation(command: Command): Command {
  return command
    .option("--yes", "do not ask before deleting", false)
    .addHelpText(
      "after",
      "\nBefore it deletes data, or resources that quorumkit does not own, it lists them and asks.\n" +
        "Without a terminal it lists them and proceeds.",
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
    `there is no Pulumi project here: no Pulumi.yaml in ${directory}, nor above it.\nFix: go to the directory of one, or make it: npx quorumkit init`,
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

async function withErrorHints<Result>(work: () => Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    const { withRemedies } = await import("@quorumkit/toolchain/installer/scripts.ts");
    throw withRemedies(error);
  }
}
