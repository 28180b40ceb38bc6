/** `quorumkit hash-password`: prints the hash that a config stores instead of a password or API key. */
import { createHash, randomBytes, scryptSync } from "node:crypto";
import { createInterface } from "node:readline";
import { Writable } from "node:stream";
import { text } from "node:stream/consumers";
import type { Command } from "commander";
import { examples, type CliContext } from "./options.ts";

interface HashOptions {
  apiKey: boolean;
  json: boolean;
}

/** A terminal or a pipe. */
export type PasswordInput = NodeJS.ReadableStream & { isTTY?: boolean };

export function addHashCommand(program: Command, context: CliContext): void {
  program
    .command("hash-password")
    .description(
      "Hash a password for password_hash in security.users. Prompts for the password, or reads one line from stdin.",
    )
    .option("--api-key", "generate an API key instead, and print it with its key_hash for security.api_keys", false)
    .option("--json", "print the result as JSON", false)
    .addHelpText("after", examples(["hash-password", "hash-password --api-key"]))
    .action(async ({ apiKey, json }: HashOptions) => {
      const { print, printError } = context;
      if (apiKey) {
        const { key, keyHash } = generateKey();
        print(json ? `${JSON.stringify({ key, key_hash: keyHash })}\n` : `key: ${key}\nkey_hash: ${keyHash}\n`);
        printError("hash-password: save the key now: it cannot be shown again\n");
        return;
      }
      const hash = hashPassword(await readPassword(process.stdin, printError));
      print(json ? `${JSON.stringify({ password_hash: hash })}\n` : `${hash}\n`);
    });
}

function generateKey(): { key: string; keyHash: string } {
  const key = `qk_${randomBytes(32).toString("base64url")}`;
  return { key, keyHash: createHash("sha256").update(key).digest("hex") };
}

/** Meets the OWASP recommendation within 32 MiB, which a node needs for each login. */
const cost = { ln: 15, r: 8, p: 3 };

function hashPassword(password: string): string {
  const { ln, r, p } = cost;
  const salt = randomBytes(16);
  const hash = scryptSync(password, salt, 32, { N: 2 ** ln, r, p, maxmem: 64 * 1024 * 1024 });
  const encode = (bytes: Buffer) => bytes.toString("base64").replace(/=+$/, "");
  return `$scrypt$ln=${ln},r=${r},p=${p}$${encode(salt)}$${encode(hash)}`;
}

/** Login rejects longer passwords. */
const maxPasswordLength = 1_024;

/** Reads the password. On a terminal, prompts twice without echo. */
export async function readPassword(input: PasswordInput, printError: (text: string) => void): Promise<string> {
  const [password, confirmation] =
    input.isTTY === true ? await promptTwice(input, printError) : [await readSingleLine(input)];
  if (confirmation !== undefined && confirmation !== password) throw new Error("the passwords do not match; try again");
  if (password === "") throw new Error("the password is empty: type one, or pass it on standard input");
  if (password.length > maxPasswordLength)
    throw new Error(`a password can have at most ${maxPasswordLength} characters`);
  return password;
}

async function readSingleLine(input: PasswordInput): Promise<string> {
  const line = (await text(input)).replace(/\r?\n$/, "");
  if (/[\r\n]/.test(line)) throw new Error("standard input has more than one line: pass only the password");
  return line;
}

async function promptTwice(input: PasswordInput, printError: (text: string) => void): Promise<[string, string]> {
  const discard = new Writable({
    write: (_chunk, _encoding, done) => {
      done();
    },
  });
  // In terminal mode, readline echoes the input to its output stream.
  const lines = createInterface({ input, output: discard, terminal: true, historySize: 0 });
  const typed = lines[Symbol.asyncIterator]();
  const prompt = async (question: string): Promise<string> => {
    printError(question);
    const line = await typed.next();
    printError("\n");
    if (line.done === true) throw new Error("no password was entered");
    return line.value;
  };
  try {
    return [await prompt("Password: "), await prompt("Repeat password: ")];
  } finally {
    lines.close();
  }
}
