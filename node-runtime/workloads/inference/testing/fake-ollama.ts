/** A fake `ollama serve` with the behaviour that a supervising node can observe. */
import { chmod, writeFile } from "node:fs/promises";
import { join } from "node:path";
import process from "node:process";

/** OLLAMA_TEST selects a mode: `silent` never responds, `crash` exits immediately, `stubborn` ignores SIGTERM. */
const source = `
const { createServer } = require("node:http");
const { spawn } = require("node:child_process");
const mode = process.env.OLLAMA_TEST;
if (mode === "crash") {
  console.error("Error: it is broken");
  process.exitCode = 3;
} else {
  if (mode === "stubborn") process.on("SIGTERM", () => {});
  const [host, port] = process.env.OLLAMA_HOST.split(":");
  const server = createServer((request, response) => {
    if (mode === "silent") return;
    if (request.url === "/environment") response.end(JSON.stringify(process.env));
    else if (request.url === "/load") {
      // Since Ollama 0.30, a model process is a different executable.
      const child = spawn("sleep", ["600"], { stdio: ["ignore", "inherit", "inherit"] });
      response.end(String(child.pid));
    } else response.end(JSON.stringify({ version: "0.24.0" }));
  });
  server.on("error", (error) => {
    console.error("Error: listen tcp: bind: address already in use");
    process.exit(1);
  });
  server.listen(Number(port), host, () => console.error('time=x level=WARN msg="it listens"'));
}
`;

/**
 * Writes the fake into a directory.
 * @returns the path of the executable
 */
export async function writeFakeOllama(directory: string): Promise<string> {
  const script = join(directory, "ollama.cjs");
  const program = join(directory, "ollama");
  await writeFile(script, source);
  // `exec -a` replaces the shell, so that the process has the program's name like the real Ollama.
  const text = `#!/bin/bash\nexec -a "$0" ${JSON.stringify(process.execPath)} ${JSON.stringify(script)} "$@"\n`;
  await writeFile(program, text);
  await chmod(program, 0o755);
  return program;
}
