/** `quorumkit completion`: prints a shell script that completes commands, options, choices and stacks. */
import { Argument, type Command, type Option } from "commander";
import type { CliContext } from "./options.ts";

interface OptionCompletion {
  /** For example `--stack`, `-c`. */
  names: string[];
  description: string;
  /** `stacks` means the project's stack names. Undefined if the option takes no value. */
  value: "stacks" | "files" | readonly string[] | undefined;
}

interface CommandCompletion {
  name: string;
  description: string;
  options: OptionCompletion[];
  /** Candidates for the first argument. */
  argument: "files" | readonly string[];
}

/** Returns the program's commands, and its top-level options under an empty command name. */
function getCompletions(program: Command): { own: CommandCompletion; commands: CommandCompletion[] } {
  const help = program.createHelp();
  const read = (command: Command): CommandCompletion => ({
    name: command === program ? "" : command.name(),
    description: firstSentence(command.description()),
    options: help.visibleOptions(command).map(toOptionCompletion),
    argument: command.registeredArguments[0]?.argChoices ?? "files",
  });
  const commands = help.visibleCommands(program).map(read);
  const names = commands.map(({ name }) => name);
  return {
    own: { ...read(program), argument: names },
    commands: commands.map((command) => (command.name === "help" ? { ...command, argument: names } : command)),
  };
}

function toOptionCompletion({ long, short, description, required, optional, argChoices }: Option): OptionCompletion {
  const names = [long, short].filter((name) => name !== undefined);
  const value = long === "--stack" ? "stacks" : (argChoices ?? "files");
  return { names, description: firstSentence(description), value: required || optional ? value : undefined };
}

function firstSentence(text: string): string {
  const plain = text.replace(/ \([^)]*\)/g, "").replaceAll("`", "");
  return plain.split(/[.;:] |\.$/)[0] ?? "";
}

/** POSIX shell code that lists the enclosing project's stacks: the files next to Pulumi.yaml or in its stackConfigDir. */
const listStacks = [
  "d=$PWD",
  'while [ ! -f "$d/Pulumi.yaml" ] && [ "$d" != / ]; do d=$(dirname "$d"); done',
  '[ -f "$d/Pulumi.yaml" ] || d=$PWD',
  `s=$(sed -n "s/^stackConfigDir: *//p" "$d/Pulumi.yaml" 2>/dev/null)`,
  `ls "$d/\${s:-.}" 2>/dev/null | sed -n "s/^Pulumi\\.\\(.*\\)\\.yaml\\$/\\1/p"`,
].join("; ");

function bashScript(name: string, own: CommandCompletion, commands: readonly CommandCompletion[]): string {
  const all = [own, ...commands];
  const values = all.flatMap((command) => command.options.flatMap((option) => valueCase(command.name, option)));
  return `# Completion of ${name} for bash: eval "$(npx ${name} completion bash)"
_${name}_stacks() ( ${listStacks} )
_${name}() {
  local current=\${COMP_WORDS[COMP_CWORD]} previous=\${COMP_WORDS[COMP_CWORD-1]} command= words= word
  for word in "\${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    case $word in ${commands.map((command) => command.name).join("|")}) command=$word; break ;; esac
  done
  case "$command $previous" in
${values.map((line) => `    ${line}`).join("\n")}
    *) case $command in
${all.map((command) => `      "${command.name}") words="${listCandidates(command)}" ;;`).join("\n")}
    esac ;;
  esac
  COMPREPLY=($(compgen -W "$words" -- "$current"))
}
complete -o default -F _${name} ${name}
`;
}

/** If there are no candidates, bash completes file names. */
function valueCase(command: string, { names, value }: OptionCompletion): string[] {
  if (value === undefined) return [];
  const words = value === "stacks" ? "$(_quorumkit_stacks)" : value === "files" ? "" : value.join(" ");
  return [`${names.map((name) => `"${command} ${name}"`).join("|")}) words="${words}" ;;`];
}

function listCandidates({ argument, options }: CommandCompletion): string {
  return [...(argument === "files" ? [] : argument), ...options.flatMap(({ names }) => names.slice(0, 1))].join(" ");
}

function fishScript(name: string, own: CommandCompletion, commands: readonly CommandCompletion[]): string {
  const start = `complete -c ${name} -n __fish_use_subcommand`;
  return [
    `# Completion of ${name} for fish: npx ${name} completion fish | source`,
    `function __${name}_stacks; sh -c ${fishQuote(listStacks)}; end`,
    ...commands.map((command) => `${start} -f -a ${command.name} -d ${fishQuote(command.description)}`),
    ...own.options.map((option) => `${start} ${fishOption(option)}`),
    ...commands.flatMap(({ name: command, options, argument }) => {
      const condition = `complete -c ${name} -n ${fishQuote(`__fish_seen_subcommand_from ${command}`)}`;
      const words = argument === "files" ? [] : [`${condition} -f -a ${fishQuote(argument.join(" "))}`];
      return [...words, ...options.map((option) => `${condition} ${fishOption(option)}`)];
    }),
    "",
  ].join("\n");
}

function fishOption({ names, description, value }: OptionCompletion): string {
  const flags = names.map((name) => (name.startsWith("--") ? `-l ${name.slice(2)}` : `-s ${name.slice(1)}`));
  return [...flags, `-d ${fishQuote(description)}`, ...fishValue(value)].join(" ");
}

function fishValue(value: OptionCompletion["value"]): string[] {
  if (value === undefined) return [];
  if (value === "files") return ["-r"];
  return [`-x -a ${fishQuote(value === "stacks" ? "(__quorumkit_stacks)" : value.join(" "))}`];
}

function fishQuote(text: string): string {
  return `'${text.replaceAll("\\", "\\\\").replaceAll("'", "\\'")}'`;
}

function zshScript(name: string, own: CommandCompletion, commands: readonly CommandCompletion[]): string {
  const described = commands.map((command) => `    ${zshQuote(`${command.name}:${command.description}`)}`);
  const cases = commands.map(
    (command) =>
      `    ${command.name}) _arguments ${[...command.options.map(zshOption), argumentSpec(command)].join(" ")} ;;`,
  );
  return `#compdef ${name}
# Completion of ${name} for zsh: eval "$(npx ${name} completion zsh)"
_${name}_stacks() { compadd -- \${(f)"$( ${listStacks} )"} }
_${name}() {
  local state line
  local -a commands=(
${described.join("\n")}
  )
  _arguments -C ${own.options.map(zshOption).join(" ")} '1:command:->command' '*::argument:->argument'
  if [[ $state == command ]]; then _describe command commands; return; fi
  [[ $state == argument ]] || return
  case $line[1] in
${cases.join("\n")}
  esac
}
compdef _${name} ${name}
`;
}

function zshOption({ names, description, value }: OptionCompletion): string {
  const text = description.replace(/[[\]:]/g, "\\\\$&");
  const values = value === undefined ? "" : `:value:${zshValue(value)}`;
  const [first = "", ...others] = names;
  if (others.length === 0) return zshQuote(`${first}[${text}]${values}`);
  return `${zshQuote(`(${names.join(" ")})`)}{${names.join(",")}}${zshQuote(`[${text}]${values}`)}`;
}

function argumentSpec({ argument }: CommandCompletion): string {
  return zshQuote(`*:argument:${zshValue(argument)}`);
}

function zshValue(value: NonNullable<OptionCompletion["value"]>): string {
  if (value === "files") return "_files";
  return value === "stacks" ? "_quorumkit_stacks" : `(${value.join(" ")})`;
}

function zshQuote(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}

const scripts = { bash: bashScript, zsh: zshScript, fish: fishScript } as const;

/** Adds `completion`. The script is generated from the commands that `program` has when it runs. */
export function addCompletionCommand(program: Command, { print }: CliContext): void {
  program
    .command("completion")
    .description("Print a shell completion script for commands, options and stack names.")
    .addArgument(new Argument("<shell>", "the shell to generate the script for").choices(Object.keys(scripts)))
    .addHelpText(
      "after",
      `
To enable completion permanently, add the line for your shell to its startup file:
  bash  eval "$(npx quorumkit completion bash)"
  zsh   eval "$(npx quorumkit completion zsh)"    # after compinit
  fish  npx quorumkit completion fish | source

The script completes the \`quorumkit\` command, so add node_modules/.bin to your PATH, or alias quorumkit="npx quorumkit".
`,
    )
    .action((shell: keyof typeof scripts) => {
      const { own, commands } = getCompletions(program);
      print(scripts[shell](program.name(), own, commands));
    });
}
