/** Generates the API keys that a spec lists with neither a key nor a hash. */
import { hash } from "node:crypto";
import * as pulumi from "@pulumi/pulumi";
import { placeholderHash, withKeyHashes } from "../plan/args/api-keys.ts";
import { isOutput, mustBePlain, problemsError } from "../plan/args/problems.ts";
import { reveal } from "../plan/args/secrets.ts";
import { argsPath } from "../plan/args/wire.ts";
import { RandomToken, type RandomTokenArgs } from "./host/keys.ts";
import { knownOrUndefined } from "./outputs.ts";

interface GeneratedApiKeys<Args> {
  /** The args with the hashes of the generated keys. */
  keyed: Args;
  /** The generated keys by name. */
  apiKeys: pulumi.Output<Record<string, string>>;
}

/** Each key is its own resource, so that it is added, rotated and revoked independently of the others. */
export function generateApiKeys<Args extends object>(
  { component, name, subject }: { component: pulumi.ComponentResource; name: string; subject: string },
  args: Args,
  getTokenArgs: (keyName: string) => RandomTokenArgs = () => ({}),
): GeneratedApiKeys<Args> {
  const keys = new Map<string, pulumi.Output<string>>();
  const keyed = withKeyHashes(args, (given, index) => {
    const keyName = reveal(given);
    if (isOutput(keyName)) throw problemsError(subject, [mustBePlain(`security.apiKeys.${index}.name`)], argsPath);
    // Validation reports a missing or duplicate name.
    if (typeof keyName !== "string" || keys.has(keyName)) return placeholderHash;
    // `quorumkit replace-keys` selects resources by suffix, so the key's name must not come last.
    const { token } = new RandomToken(`${name}-${keyName}-api-key`, getTokenArgs(keyName), { parent: component });
    keys.set(keyName, pulumi.secret(token));
    return hashKey(token);
  });
  return { keyed, apiKeys: pulumi.all(Object.fromEntries(keys)) };
}

/** An unknown hash would make the whole plan unknown. A preview would then skip validation and show false replacements. */
function hashKey(key: pulumi.Output<string>): pulumi.Output<string> {
  const known: pulumi.Output<string | undefined> = pulumi.runtime.isDryRun() ? knownOrUndefined(key) : key;
  return known.apply((text) => (text === undefined ? placeholderHash : hash("sha256", text)));
}
