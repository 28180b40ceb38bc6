/** The reference of the command-line programs: the `--help` of each command. */
import { buildProgram as buildCli } from "@quorumkit/cli/internal/program.ts";
import { buildProgram as buildNodeCli } from "@quorumkit/node-runtime/internal/cli/program.ts";
import type { Command } from "commander";
import { root } from "../../kit/paths.ts";
import { formatPage } from "./markdown.ts";

function readHelp(command: Command): string {
  let help = "";
  // Unlike helpInformation(), this includes the examples and exit codes.
  command.configureOutput({
    writeOut: (text) => (help += text),
    getOutHelpWidth: () => 100,
    getOutHasColors: () => false,
  });
  // Paths are absolute. Shorten them before the text is wrapped, or the line breaks depend on where the checkout is.
  for (const shown of [command, ...command.commands]) shown.description(shown.description().replaceAll(`${root}/`, ""));
  command.outputHelp();
  return help.replaceAll(`${root}/`, "").trim();
}

function describeCommand(command: Command, parents: readonly string[] = []): string[] {
  const path = [...parents, command.name()];
  const help = command.createHelp();
  // A command without --help forwards its arguments to quorumkit-node.
  const hasHelp = (child: Command): boolean => help.visibleOptions(child).some(({ long }) => long === "--help");
  const children = help.visibleCommands(command).filter((child) => command.commands.includes(child) && hasHelp(child));
  return [
    `${parents.length === 0 ? "##" : "###"} ${path.join(" ")}`,
    `\`\`\`text\n${readHelp(command)}\n\`\`\``,
    ...children.flatMap((child) => describeCommand(child, path)),
  ];
}

export function generateCliPage(): string {
  // No command runs, so none needs its context.
  const programs = [buildCli({} as never, undefined), buildNodeCli({} as never)];
  return formatPage("cli/ and node-runtime/cli/", [
    "# CLI",
    "The package has two programs. `npx quorumkit` works on a project and its stacks. `quorumkit-node` runs a node and operates on a " +
      "running one. It is in every node image, and `npx quorumkit node COMMAND` runs it from a project. `npx quorumkit regions` is short " +
      "for `npx quorumkit node regions`.",
    ...programs.flatMap((program) => describeCommand(program)),
  ]);
}
