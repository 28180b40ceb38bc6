/** Runs a node's pre-stop hook in the test process. */
import { main } from "../main.ts";

export function preStop(files: readonly string[], timeout = "60s", flag = "--timeout") {
  const lines: string[] = [];
  let onOutput: (() => void) | undefined;
  const output = {
    json: false,
    out: (text: string) => {
      lines.push(text);
      onOutput?.();
    },
    err: (text: string) => lines.push(text),
    style: (_format: unknown, text: string) => text,
  };
  const code = main(["pre-stop", ...files.flatMap((file) => ["--config", file]), flag, timeout], output);
  const nextLine = () =>
    new Promise<string>((resolve) => {
      onOutput = () => {
        resolve(lines.at(-1) ?? "");
      };
    });
  return { lines, code, nextLine };
}
