/** The reference of the HTTP API's error codes. */
import { problems as loadBalancerProblems } from "@quorumkit/components/internal/services/load-balancer/problems.ts";
import { workloads } from "@quorumkit/schema/internal/workloads.ts";
import { code, formatPage, formatTable } from "./markdown.ts";

interface ErrorCode {
  /** The system that returns it. Undefined if all do. */
  system: string | undefined;
  code: string;
  status: number;
  title: string;
}

export async function listErrorCodes(): Promise<ErrorCode[]> {
  const sources = [
    { system: undefined, file: "http/problem.ts" },
    ...workloads.map(({ name, system }) => ({ system: system.name, file: `workloads/${name}/problems.ts` })),
  ];
  const lists = sources.map(async ({ system, file }) => {
    const { problemCodes } = (await import(`@quorumkit/node-runtime/internal/${file}`)) as {
      problemCodes: Record<string, Pick<ErrorCode, "status" | "title">>;
    };
    return Object.entries(problemCodes).map(([name, { status, title }]) => ({ system, code: name, status, title }));
  });
  return (await Promise.all(lists)).flat();
}

export async function generateErrorsPage(): Promise<string> {
  const errors = [
    ...(await listErrorCodes()),
    ...loadBalancerProblems.map((problem) => ({ ...problem, system: "Load balancer" })),
  ];
  const sections = [...Map.groupBy(errors, ({ system }) => system)].flatMap(([system, codes]) => [
    `## ${system ?? "All systems"}`,
    formatTable(
      ["Status", "Code", "Meaning"],
      codes
        .toSorted((a, b) => a.status - b.status)
        .map((error) => [String(error.status), code(error.code), error.title]),
    ),
  ]);
  return formatPage("node-runtime/", [
    "# Error codes",
    "The HTTP API returns errors as problem documents (RFC 9457, `application/problem+json`). Programs should check `code`, which is " +
      "stable across releases. `detail` describes the cause and the fix, and its wording can change. The Ollama, OpenAI and OCI routes " +
      "use the error format of their protocol instead. See also [Troubleshooting](../troubleshooting.md).",
    ...sections,
  ]);
}
