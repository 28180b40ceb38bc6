// `npm run check`: the nightly checks that depend on the date or on other projects' sites. It needs no npm packages.
import { Problem } from "../installer/problem.mjs";
import { findExpired } from "../release/end-of-life.mjs";
import { checkDownloads, findCompiledTools } from "../testing/downloads.mjs";
import { runCommand } from "./options.mjs";

const help = `npm run check -- NAME: runs a check of the nightly workflow.

  downloads    download every tool that has an official release for this host, and find its executables
  compiled     fail if the tool cache has a build of a tool that has an official release
  end-of-life  fail if a date in docs/versions.md has passed
  --help       print this help`;

/** @type {Map<string, { run: () => string[] | Promise<string[]>, fix: string }>} */
const checks = new Map(
  Object.entries({
    downloads: { run: checkDownloads, fix: "compare the tool's `release` with the files that its comment cites" },
    compiled: { run: findCompiledTools, fix: "delete the build, and find the cause: npm run check -- downloads" },
    "end-of-life": { run: () => findExpired(Date.now()), fix: "upgrade the component, and update docs/versions.md" },
  }),
);

await runCommand({ name: "npm run check", help, positionals: true }, async (_values, positionals) => {
  const name = positionals.join(" ");
  const check = checks.get(name);
  if (!check)
    throw new Problem("Parsing the options of npm run check", `unknown check "${name}"`, [
      `choose from: ${[...checks.keys()].join(", ")}`,
    ]);
  const problems = await check.run();
  if (problems.length > 0) throw new Problem(`The check ${name}`, problems.join("\n"), [check.fix]);
  return 0;
});
