/** Checks a label or annotation before Prometheus parses it as a Go template. It accepts the common part of the language. */

/** The functions of Go and of Prometheus 2.53. */
const functions: ReadonlySet<string> = new Set(
  [
    "and eq ge gt html index js le len lt ne not or print printf println slice urlquery",
    "args externalURL first graphLink humanize humanize1024 humanizeDuration humanizePercentage humanizeTimestamp label",
    "match parseDuration pathPrefix query reReplaceAll safeHtml sortByLabel stripDomain stripPort strvalue tableLink",
    "title toLower toTime toUpper value",
  ].flatMap((names) => names.split(" ")),
);

const predefinedVariables = ["$", "$labels", "$externalLabels", "$externalURL", "$value"];

const stringPattern = /"(?:[^"\\\n]|\\[abfnrtv"\\])*"|`[^`]*`/g;
const actionPattern = new RegExp(String.raw`^\{\{(?:- )?((?:${stringPattern.source}|[^"\`{}])*?)(?: -)?\}\}`);
const commentPattern = /^\{\{(?:- )?\/\*(?:(?!\*\/).)*\*\/(?: -)?\}\}/s;
const fields = String.raw`(?:\.[A-Za-z_]\w*)`;
const referencePattern = new RegExp(String.raw`^(?:(\$\w*)${fields}*|${fields}+)$`);
const groupPattern = new RegExp(String.raw`(?<![^ (|])\(([^()]*)\)${fields}*(?![^ )|])`);
const literalPattern = /^(?:""|\.|true|false|-?(?:0|[1-9]\d{0,14})(?:\.\d+)?)$/;

interface Block {
  /** `if`, `range` or `with`, and `else` once its last branch has begun. */
  keyword: string;
  variables: string[];
}

/** @throws SyntaxError that describes the first problem */
export function checkTemplate(text: string): void {
  if (/\p{Cs}/u.test(text)) throw new SyntaxError("it contains an invalid character");
  const blocks: Block[] = [{ keyword: "", variables: [...predefinedVariables] }];
  let rest = text;
  while (rest.includes("{{")) {
    rest = rest.slice(rest.indexOf("{{"));
    const [action, body] = commentPattern.exec(rest) ?? actionPattern.exec(rest) ?? [];
    if (action === undefined) throw new SyntaxError("a {{ or a string in it is not closed");
    if (body !== undefined) checkAction(body.replaceAll(stringPattern, '""').replaceAll(/[ \t\n]+/g, " "), blocks);
    rest = rest.slice(action.length);
  }
  if (blocks.length > 1) throw new SyntaxError("an {{ end }} is missing");
}

/** Also updates the open blocks and their variables. */
function checkAction(body: string, blocks: Block[]): void {
  const [, keyword = "", declared, pipeline = ""] =
    /^ ?(?:(else if|if|range|with|else|end)(?: |$))?(?:(\$\w+(?:, ?\$\w+)?) ?:= ?)?(.*)$/s.exec(body) ?? [];
  const open = blocks.at(-1)?.keyword ?? "";
  const misplaced = { end: open === "", else: open === "" || open === "else", "else if": open !== "if" }[keyword];
  if (misplaced === true) throw new SyntaxError(`{{ ${keyword} }} is unexpected`);
  if (keyword === "end" || keyword === "else") {
    if (declared !== undefined || pipeline !== "") throw new SyntaxError(`{{ ${keyword} }} takes no arguments`);
    blocks.pop();
    if (keyword === "else") blocks.push({ keyword, variables: [] });
    return;
  }
  const names = declared?.split(/, ?/) ?? [];
  if (names.length > 1 && keyword !== "range") throw new SyntaxError("only range declares two variables");
  checkPipeline(pipeline, new Set(blocks.flatMap(({ variables }) => variables)));
  if (keyword === "" || keyword === "else if") blocks.at(-1)?.variables.push(...names);
  else blocks.push({ keyword, variables: names });
}

function checkPipeline(pipeline: string, variables: ReadonlySet<string>): void {
  const group = groupPattern.exec(pipeline);
  if (group !== null) {
    checkPipeline(group[1] ?? "", variables);
    checkPipeline(pipeline.replace(groupPattern, "."), variables);
    return;
  }
  for (const [stage, command] of pipeline.split("|").entries()) {
    const words = command.split(" ").filter((word) => word !== "");
    const [first] = words;
    if (first === undefined) throw new SyntaxError("a value is missing");
    for (const word of words) checkOperand(word, variables);
    if (stage > 0 && !functions.has(first)) throw new SyntaxError("a function must follow |");
  }
}

function checkOperand(word: string, variables: ReadonlySet<string>): void {
  if (functions.has(word) || literalPattern.test(word)) return;
  const [reference, variable = "$"] = referencePattern.exec(word) ?? [];
  if (reference === undefined) throw new SyntaxError(`${word} is not a known function or a supported value`);
  if (!variables.has(variable)) throw new SyntaxError(`the variable ${variable} is not defined`);
}
